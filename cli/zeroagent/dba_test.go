package main

import (
	"testing"

	"github.com/zerokeeper/zero/cli/daemon"
)

func TestAgentStartsWithoutTheAdministratorsPassword(t *testing.T) {
	for reference, starts := range map[string]bool{"${file:" + t.TempDir() + "/moved}": true, "literal": false} {
		o := options{dba: dbaOptions{user: "root", password: daemon.NewSecret(reference)}}
		if err := o.validateDBA(); (err == nil) != starts {
			t.Errorf("%s: %v", reference, err)
		}
	}
}
