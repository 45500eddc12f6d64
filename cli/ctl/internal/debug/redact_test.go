package debug

import "testing"

func TestRedactCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"mariadb -uadmin -phunter2 -e x":      "mariadb -uadmin -p[redacted] -e x",
		`note="curl -u ops:hunter2 db1"`:      `note="curl -u ops:[redacted] db1"`,
		"x --password 'hunter 2' y":           "x --password [redacted] y",
		"sshpass -p hunter2 ssh db1":          "sshpass -p [redacted] ssh db1",
		"mkdir -p a --password-ref ${env:PW}": "mkdir -p a --password-ref ${env:PW}",
	} {
		if got := new(redactor).text(line); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
