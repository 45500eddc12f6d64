package mysql

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// TestFreeNamesAreNotTakenAsBuiltIn asks a server which of the classifier's names it would look up as stored functions.
func TestFreeNamesAreNotTakenAsBuiltIn(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	source, err := os.ReadFile("sqltext/functions.go")
	if err != nil {
		t.Fatal(err)
	}
	// The grammar has these words before a parenthesis.
	grammar := sqltext.FunctionSet("AGAINST ANALYSE COLUMNS ESCAPE JSON_TABLE MINUS OF THAN")
	functions := new(Server).functionsOf(&ServerGreeting{Version: a.scalar(t, "SELECT VERSION()")})
	c, free := raw(t, a.addr, rawCaps), 0
	for _, name := range append(regexp.MustCompile(`\b[A-Z][A-Z0-9_]*\b`).FindAllString(string(source), -1), "NEXTVAL", "SETVAL", "LASTVAL") {
		builtIn := slices.ContainsFunc([]string{"", "1", "1,1", "1,1,1"}, func(arguments string) bool {
			c.send(packet.ComQuery, []byte("SELECT "+name+"("+arguments+") FROM DUAL WHERE 0")...)
			e := c.result().err
			return e == nil || e.Code != 1305 && e.Code != 1630 // no such function
		})
		if builtIn || grammar[name] {
			continue
		}
		free++
		if info := sqltext.Classify([]byte("SELECT "+name+"(a) FROM t"), false, false, functions); info.Class != sqltext.ClassWrite || info.Unseen == "" {
			t.Errorf("%s may be a stored function, but its call is %+v", name, info)
		}
	}
	if free == 0 {
		t.Error("the server has every function of both flavours")
	}
}
