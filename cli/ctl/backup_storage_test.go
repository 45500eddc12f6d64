package ctl

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

// The file is read as text, because no build holds both lists.
func TestOtherSystemsRefuseEveryStorageCommand(t *testing.T) {
	other, err := os.ReadFile("backup_other.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, cmd := range newApp(Streams{}, Dependencies{}).storageCommands() {
		if !strings.Contains(string(other), strconv.Quote(cmd.Name())) {
			t.Errorf("backup_other.go lacks the command %s", cmd.Name())
		}
	}
}
