package auth

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

var began = time.Now().Truncate(time.Second)

func hour(n int) time.Time { return began.Add(time.Duration(n) * time.Hour) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func validIn(t *testing.T, fromHour, untilHour int) []byte {
	return testkit.Issue(t, testkit.CertificateConfig{NotBefore: hour(fromHour), NotAfter: hour(untilHour)}).PEM()
}

// replace gives the file a new content and a new modification time.
func replace(t *testing.T, file string, text []byte) {
	changed := began
	if info, err := os.Stat(file); err == nil {
		changed = info.ModTime().Add(time.Second)
	}
	must(t, errors.Join(os.WriteFile(file, text, 0o600), os.Chtimes(file, changed, changed)))
}

func TestCertificateOutsideItsPeriod(t *testing.T) {
	for cause, text := range map[string][]byte{"it has expired": validIn(t, -2, -1), "it is not valid before": validIn(t, 1, 2)} {
		file := filepath.Join(t.TempDir(), "tls.pem")
		replace(t, file, text)
		var log strings.Builder
		c, err := Load(file, file, hclog.New(&hclog.LoggerOptions{Output: &log}))
		must(t, err)
		if !strings.Contains(log.String(), cause) {
			t.Errorf("the log lacks %q: %s", cause, &log)
		}
		shows := func(untilHour int) {
			t.Helper()
			c.pairs[0].looked = time.Time{} // a second has passed
			if !c.Expiry().Equal(hour(untilHour)) {
				t.Errorf("%s: the certificate in use ends at %v, want %v", cause, c.Expiry(), hour(untilHour))
			}
		}
		replace(t, file, validIn(t, -1, 5))
		shows(5)
		replace(t, file, validIn(t, -4, -3))
		shows(5)
		replace(t, file, validIn(t, 4, 9))
		shows(5)
		c.pairs[0].current.Leaf.NotAfter = hour(-1) // the certificate in use runs out
		shows(9)
	}
}

func TestExpiredOwnCertificateIsRenewed(t *testing.T) {
	dir := t.TempDir()
	replace(t, filepath.Join(dir, "tls.pem"), validIn(t, -2, -1))
	c, err := Own(dir, "p1", hclog.NewNullLogger())
	must(t, err)
	if time.Until(c.Expiry()) < ownSpare {
		t.Errorf("it ends at %v", c.Expiry())
	}
}

func TestValidityOfSeveralCertificates(t *testing.T) {
	file := filepath.Join(t.TempDir(), "several.pem")
	replace(t, file, slices.Concat(validIn(t, -5, 5), validIn(t, -9, -1), validIn(t, -3, 9)))
	chain, err := ChainValidity(file, file)
	must(t, err)
	if !chain.From.Equal(hour(-3)) || !chain.Until.Equal(hour(-1)) || !errors.Is(chain.Check(began), ErrExpired) {
		t.Errorf("as a chain: %v", chain)
	}
	ca, err := CAValidity(file)
	must(t, err)
	if !ca.From.Equal(hour(-9)) || !ca.Until.Equal(hour(9)) || ca.Check(began) != nil {
		t.Errorf("as a CA: %v", ca)
	}
}
