package tunnels

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
)

func TestAuthCodeAsPeopleGiveIt(t *testing.T) {
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, "home.code"), []byte("abcdefgh234567ab \n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := app.New(terminal.Streams{}, nil, nil)
	a.Streams.LookupEnv = func(name string) (string, bool) { return home, name == terminal.HomeVariable }
	if _, code, err := targetTunnel(a, "48151623", "${file:~/home.code}", true); code != "ABCDEFGH234567AB" || err != nil {
		t.Errorf("%q, %v", code, err)
	}
	if _, err := connectCode(t.Context(), a, "48151623", ""); exit.Of(err) != exit.Usage {
		t.Errorf("without a terminal: %v", err)
	}
}
