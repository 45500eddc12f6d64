package mysql

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

func TestMySQLQuotesHideNoState(t *testing.T) { TestQuotesHideNoState(t) }

// TestQuotesHideNoState: each script changes the session where a reader with the default quoting rules sees only a string.
// After a move, its last step gets the answer of a direct connection. The texts begin with SET, because after any other
// statement the server's report of a changed state would reveal the change.
func TestQuotesHideNoState(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	const (
		caps           = rawCaps &^ packet.CapNoSchema
		hidden         = "; SET div_precision_increment=7 -- "
		afterName      = `|SET @a=(SELECT 1 AS "a\")` + hidden + `"|move|SELECT 1/3`
		afterCharacter = "|SET @a='\xe0\\'" + hidden + "'|move|SELECT 1/3"
	)
	for name, script := range map[string]string{
		"a database in double quotes":    `SET sql_mode=ANSI_QUOTES|USE "mysql"|move|SELECT DATABASE()`,
		"a variable in double quotes":    `SET sql_mode=ANSI_QUOTES|SET "div_precision_increment"=7|move|SELECT 1/3`,
		"a name ends in a backslash":     "SET sql_mode=ANSI_QUOTES" + afterName,
		"ANSI_QUOTES by an expression":   "SET sql_mode=CONCAT('AN','SI')" + afterName,
		"gbk":                            "SET NAMES gbk" + afterCharacter,
		"big5":                           "SET character_set_client=big5" + afterCharacter,
		"sjis as in a dump":              "/*!40101 SET NAMES sjis */" + afterCharacter,
		"two assignments":                "SET NAMES gbk|SET @a='\xe0\\', @b='\xe0\\'|move|SELECT HEX(@a), HEX(@b)",
		"a character ends in a backtick": "SET NAMES gbk|SET @a=(SELECT 1 AS `\xe0``)" + hidden + "`|move|SELECT 1/3",
	} {
		t.Run(name, func(t *testing.T) {
			p, steps := newProxy(t, a.addr), strings.Split(script, "|")
			want := raw(t, a.addr, caps).play(steps, func(string) {})
			sameOrClosed(t, raw(t, p.addr, caps).play(steps, func(string) { p.moveTo(t, b.addr) }), want, "")
		})
	}
	t.Run("gbk by the login", func(t *testing.T) {
		p := newProxy(t, a.addr)
		nc, res, err := Dialer{Timeout: time.Minute}.dial(t.Context(), p.addr, backend.Login{User: testUser, Password: testPassword,
			Caps: caps, Collation: 28, MaxPacket: 1 << 24})
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		if err := nc.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		c := &rawClient{t: t, l: link.Link{Net: nc}, caps: res.Caps}
		c.play(strings.Split("DO 1"+afterCharacter, "|"), func(string) { p.moveTo(t, b.addr) })
		if got := c.value("SELECT @@div_precision_increment"); got != "7" {
			t.Errorf("div_precision_increment is %s after the move, want 7", got)
		}
	})
	t.Run("the collations of a login", func(t *testing.T) {
		var doubted []string
		for id := range 4096 {
			if (sqltext.Mode{}).WithLogin(uint16(id)) != (sqltext.Mode{}) {
				doubted = append(doubted, strconv.Itoa(id))
			}
		}
		const query = `SELECT IFNULL(GROUP_CONCAT(COLLATION_NAME),'none') FROM information_schema.COLLATIONS
			WHERE (ID IN (%s)) <> (CHARACTER_SET_NAME IN ('big5','cp932','gb18030','gbk','sjis'))`
		if wrong := raw(t, a.addr, caps).value(fmt.Sprintf(query, strings.Join(doubted, ","))); wrong != "none" {
			t.Errorf("WithLogin misjudges %s", wrong)
		}
	})
}
