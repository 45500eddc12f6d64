package storage

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/crypt"
)

func TestKeyFiles(t *testing.T) {
	var text string
	var recipients []crypt.Recipients
	for range 2 {
		keyFile, recipient, err := crypt.Generate()
		if err != nil {
			t.Fatal(err)
		}
		text, recipients = text+keyFile, append(recipients, crypt.Recipients(recipient))
	}
	env := func(string) (string, bool) { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), true }
	keys, err := (&Settings{identity: "${env:KEY}"}).Keys(env)
	if err != nil || keys.Reads(recipients[0]) != nil || keys.Reads(recipients[1]) != nil {
		t.Fatalf("two joined files: %v", err)
	}
	secret := strings.Fields(keys.Identities())[0]
	for _, bad := range []Settings{{identity: reference(secret)}, {recipients: []string{secret}}} {
		if _, err := bad.Keys(env); err == nil || strings.Contains(err.Error(), secret[20:]) {
			t.Errorf("a private key in a flag: %v", err)
		}
	}
}
