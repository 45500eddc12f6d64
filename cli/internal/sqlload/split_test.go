package sqlload

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

const sample = "\ufeff/*M!999999\\- enable the sandbox mode */ \n-- it's\nDO ';\\';', `;` /* ; */ # ;\n;\r\ndelimiter ;;\r\n/*!5 a; b */;;\nDELIMITER ;\nDO 1--1;DO '"

func pieces(text string, chunk int) (all []piece) {
	s := newSplitter(strings.NewReader(text))
	s.chunk = chunk
	for p, err := s.next(); err == nil; p, err = s.next() {
		all = append(all, p)
	}
	return all
}

func TestSplit(t *testing.T) {
	want := []piece{
		{comment, "-- it's\n", 2}, {statement, "DO ';\\';', `;` /* ; */ # ;\n", 3}, {statement, "/*!5 a; b */", 6},
		{statement, "DO 1--1", 8}, {unterminated, "DO '", 8},
	}
	for chunk := range len(sample) {
		if got := pieces(sample, chunk+1); !slices.Equal(got, want) {
			t.Fatalf("with reads of %d bytes: %#v", chunk+1, got)
		}
	}
}

func TestAssignments(t *testing.T) {
	got := ""
	for _, a := range assignments(tokensOf("/*!40101 SET @a=IF(1,2,3), @@GLOBAL.b=/*!80000 '+'*/ ',', c=1, GLOBAL d=1, e=1, SESSION `F`=1 */", sqlquote.Mode{})) {
		got += fmt.Sprint(a.name, ":", a.global, " ")
	}
	if got != "@a:false b:true c:false d:true e:true f:false " {
		t.Error(got)
	}
}

func FuzzDump(f *testing.F) {
	f.Add(sample)
	f.Add("INSERT INTO proc VALUES ('a',0x41,_binary 'b',NULL);CREATE TABLE t (a INT) ENGINE=MyISAM ROW_FORMAT=FIXED;SET @a=1,,@@global.b=2;")
	f.Fuzz(func(t *testing.T, text string) {
		for _, p := range pieces(text, 7) {
			s, l := tokensOf(p.text, sqlquote.Mode{}), loader{session: session{mysql: true}}
			if edits, err := l.chooseEngine(s, classify(s)); err == nil {
				s.edited(edits...)
			}
			assignments(s)
			namesOwnAccount(s)
			l.readSystemTable("proc", s)
			if !strings.Contains(text, p.text) {
				t.Errorf("%q is not in the file", p.text)
			}
		}
	})
}
