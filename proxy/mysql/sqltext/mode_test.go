package sqltext

import (
	"reflect"
	"strings"
	"testing"
)

// The mode without ANSIQuotes stands for MySQL, which does not report it.
func TestDoubleQuotesNameLikeBackticks(t *testing.T) {
	for _, text := range []string{
		`SELECT "f"(1)`, `SELECT "db"."f"(1)`, `USE "db"`, `CREATE TEMPORARY TABLE "db"."t" (n INT)`, `DROP TABLE "t", "u"`, `CALL "p"()`,
		`INSERT INTO "t" ("n") VALUES (1)`, `WITH "w" ("n") AS (SELECT 1) SELECT 1`, `PREPARE "p" FROM 'DO 1'`, `SET "time_zone"='+01:00'`,
		`SELECT @@"read_only"`, `SET @@"time_zone"='+01:00'`, `"l": LOOP DO 1; END LOOP`, `SELECT LASTVAL("s")`,
	} {
		want := Classify([]byte(strings.ReplaceAll(text, `"`, "`")), false, false, nil)
		for _, mode := range []Mode{{ANSIQuotes: true}, {}} {
			if got := mode.Classify([]byte(text), false, nil); !reflect.DeepEqual(got, want) {
				t.Errorf("%s with %+v:\n got %+v\nwant %+v", text, mode, got, want)
			}
		}
	}
}

func TestDoubtfulQuotes(t *testing.T) {
	const (
		afterName      = `SELECT 1 AS "a\"; DELETE FROM t -- "`
		afterCharacter = "SELECT '\x95\\'; DELETE FROM t -- '"
	)
	var none Mode
	gbk, ansi := none.WithLogin(28), none.After("sql_mode", "SET SESSION `sql_mode`='ANSI'")
	for name, test := range map[string]struct {
		mode Mode
		text string
		want Class // ClassWrite stands for a doubt
	}{
		"a string":                {none, afterName, ClassRead},
		"ANSI_QUOTES by the flag": {Mode{ANSIQuotes: true, maybeANSI: true}, afterName, ClassDML},
		"ANSI_QUOTES by a SET":    {ansi, afterName, ClassWrite},
		"the same end either way": {ansi, `SELECT "a\n"`, ClassRead},
		"ANSI_QUOTES taken back":  {ansi.After("sql_mode", "SET SESSION `sql_mode`=''"), afterName, ClassRead},
		"ANSI_QUOTES in the text": {none, "SET sql_mode=ANSI_QUOTES;" + afterName, ClassWrite},
		"taken back in the text":  {Mode{ANSIQuotes: true}, "SET sql_mode='';" + afterName, ClassRead},
		"latin1":                  {none.WithLogin(8), afterCharacter, ClassRead},
		"gbk by the login":        {gbk, afterCharacter, ClassWrite},
		"gbk replaced":            {none.After("names", "SET NAMES latin1").WithLogin(28), afterCharacter, ClassRead},
		"sjis by a SET":           {none.After("names", "SET NAMES SJIS").WithLogin(8), afterCharacter, ClassWrite},
		"gbk by a captured value": {none.After("character_set_client", "SET SESSION `character_set_client`=_ascii X'67626B'"), afterCharacter, ClassWrite},
		"an unread character set": {none.After("character_set_client", ""), afterCharacter, ClassWrite},
		"an unread sql_mode":      {none.After("sql_mode", ""), afterName, ClassWrite},
		"big5 in the text":        {none, "SET NAMES big5;" + afterCharacter, ClassWrite},
		"gbk without escapes":     {Mode{NoBackslashEscapes: true}.WithLogin(28), afterCharacter, ClassDML},
		"ordinary gbk":            {gbk, "SELECT '\xb1\xed', 'a\\'' FROM `\xb1\xed`", ClassRead},
		"a backtick in a name":    {gbk, "SELECT 1 AS `\x95``; DELETE FROM t -- `", ClassWrite},
		"a backtick ends a word":  {gbk, "SELECT 1 AS \x95`; DELETE FROM t -- `", ClassWrite},
	} {
		got := test.mode.Classify([]byte(test.text), false, nil)
		if doubt := test.want == ClassWrite; got.Class != test.want || (got.Unseen != "") != doubt || doubt && got.NeverCommits {
			t.Errorf("%s: got %+v, want class %v", name, got, test.want)
		}
	}
}

// A replay of the doubtful string would repeat the statements after its true end.
func TestDoubtfulTextIsNotReplayed(t *testing.T) {
	for _, start := range []string{"PREPARE p FROM", "SET ROLE", "SET @a=", "SELECT GET_LOCK("} {
		got := Mode{}.WithLogin(28).Classify([]byte(start+" '\x95\\'; DELETE FROM t -- '"), false, nil)
		for _, e := range got.Effects[0] {
			if strings.Contains(e.Key+e.Text, "DELETE") {
				t.Errorf("%s has the effect %+v", start, e)
			}
		}
	}
}
