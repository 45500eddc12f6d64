package conf

import (
	"strings"
	"testing"
)

func TestMerge(t *testing.T) {
	lines := func(letters string) []byte {
		text := strings.Join(strings.Split(letters, ""), "\n")
		return []byte(strings.NewReplacer("<", "<<<<<<< yours", "=", "=======", ">", ">>>>>>> live").Replace(text))
	}
	for _, test := range [][3]string{
		{"Abcd", "aBcd", "ABcd"}, {"abcde", "bcd", "bcde"}, {"aXcd", "aXcd", "aXcd"}, {"abcd", "aXYZ", "aXYZ"},
		{"aXcd", "aYcd", "a<X=Y>cd"}, {"abcdX", "abcdY", "abcd<X=Y>"}, {"ad", "abXcd", "a<=bXc>d"},
	} {
		got, clean := Merge(lines("abcd"), lines(test[0]), lines(test[1]))
		if string(got) != string(lines(test[2]))+"\n" || clean == strings.Contains(test[2], "<") {
			t.Errorf("%v: clean: %t\n%s", test, clean, got)
		}
	}
}
