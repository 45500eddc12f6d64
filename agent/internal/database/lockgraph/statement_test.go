package lockgraph

import "testing"

func FuzzWords(f *testing.F) {
	for _, seed := range []string{"UPDATE `a``b`.t SET x = 'cut", "/*!50000 DROP*/ TABLE t -- u", "`", "\xff.", "/*"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, statement string) {
		table := Object{Type: "TABLE", Database: "shop", Name: "t"}
		w := wordsOf("DROP TABLE shop.t " + statement)
		if !w.name(table, "") || w.mode(table) == write {
			t.Errorf("%q", w)
		}
	})
}

func TestOnlyNamesCount(t *testing.T) {
	for _, statement := range []string{"UPDATE other.t SET n = 1", "SELECT 't' /* t */ FROM tt", `SELECT "t`} {
		if wordsOf(statement).name(Object{Database: "shop", Name: "t"}, "shop") {
			t.Errorf("%s names shop.t", statement)
		}
	}
}
