package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestDataAtAStop(t *testing.T) {
	ofSetup, own, mistyped := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "agnet")
	for name, tt := range map[string]struct {
		setting, ofSetup, want string
		args                   []string
		warns                  bool
	}{
		"unreadable":          {ofSetup: ofSetup, want: ofSetup},
		"mistyped":            {setting: mistyped, ofSetup: ofSetup, want: ofSetup, warns: true},
		"elsewhere":           {setting: own, ofSetup: ofSetup, want: own},
		"without setup":       {setting: mistyped, ofSetup: filepath.Join(ofSetup, "none"), want: mistyped},
		"on the command line": {args: []string{"--data", mistyped}, ofSetup: ofSetup, want: mistyped},
	} {
		var o options
		var said strings.Builder
		cmd := &cobra.Command{Use: "hand-over"}
		cmd.SetErr(&said)
		cmd.Flags().StringVar(&o.data, "data", tt.setting, "")
		if err := cmd.ParseFlags(tt.args); err != nil {
			t.Fatal(err)
		}
		o.findData(cmd, tt.ofSetup)
		if o.data != tt.want || strings.Contains(said.String(), mistyped) != tt.warns {
			t.Errorf("%s: the directory is %s, want %s; it said %q", name, o.data, tt.want, said.String())
		}
	}
}
