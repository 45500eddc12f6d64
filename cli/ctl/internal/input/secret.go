package input

import (
	"path"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/internal/typos"
	"github.com/zerokeeper/zero/transport/conf"
)

// Secret resolves a flag's reference. It drops the byte order mark that some editors write.
func Secret(a *app.App, flag, ref string) (string, error) {
	// No shell expands the ~ of a quoted reference.
	home, _ := a.Streams.LookupEnv(terminal.HomeVariable)
	if rest, atHome := strings.CutPrefix(ref, "${file:~/"); atHome && home != "" {
		ref = "${file:" + path.Join(filepath.ToSlash(strings.TrimPrefix(home, filepath.VolumeName(home))), rest)
	}
	s, err := conf.ResolveSecret(ref, func(name string) ([]byte, error) {
		content, err := typos.ReadSecret(name)
		return []byte(conf.TrimBOM(string(content))), err
	}, a.Streams.LookupEnv, false)
	if err != nil {
		return "", exit.BadInputf("--%s: %w", flag, err)
	}
	return s.Reveal(), nil
}
