package sqltext

import "testing"

func TestInsertTarget(t *testing.T) {
	for text, want := range map[string]string{
		"INSERT INTO Orders(a) VALUES (1)":               "|Orders",
		"/* c */ insert /*+ h */ LOW_PRIORITY t SET a=1": "|t",
		"INSERT INTO `a.b` . `c``d` SELECT * FROM other": "a.b|c`d",
		"INSERT `into` VALUES ()":                        "|into",
		`INSERT INTO "shop".2fa VALUES ()`:               "shop|2fa",
		"INSERT INTO 1a.b VALUES ()":                     "",
		"INSERT INTO /*!99999 a */ b VALUES ()":          "",
		"INSERT INTO a /*!99999 VALUES */ .b VALUES ()":  "",
		"REPLACE INTO t VALUES ()":                       "|t", "UPDATE t SET a=1": "", "INSERT INTO": "", "": "",
	} {
		database, table, ok := Mode{ANSIQuotes: true}.InsertTarget([]byte(text))
		if ok != (want != "") || ok && database+"|"+table != want {
			t.Errorf("%s: %q, %q, %v, want %q", text, database, table, ok, want)
		}
	}
}
