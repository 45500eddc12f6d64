package tunnels

import (
	"encoding/json"
	"io"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
)

// maxShown bounds the output of "zeroctl tunnel show", in bytes.
const maxShown = 4 << 10

// targetTunnel returns the tunnel id and the auth code that --tunnel and --auth-code-ref name.
// The tunnel "-" takes both from the standard input.
func targetTunnel(a *app.App, tunnel, ref string, hasRef bool) (id, code string, err error) {
	switch piped := tunnel == "-"; {
	case piped && hasRef:
		return "", "", exit.Usagef("--tunnel - reads the auth code too: leave --auth-code-ref out")
	case piped:
		var shown struct{ TunnelID, AuthCode string }
		// The decoder's error could quote the code.
		if json.NewDecoder(io.LimitReader(a.Streams.In, maxShown)).Decode(&shown) != nil || shown.TunnelID == "" || shown.AuthCode == "" {
			return "", "", exit.BadInputf(`--tunnel -: want the output of "zeroctl tunnel show -o json" on the standard input`)
		}
		return shown.TunnelID, shown.AuthCode, nil
	case !hasRef:
		return "", "", exit.Usagef("--auth-code-ref is missing")
	}
	code, err = input.Secret(a, "auth-code-ref", ref)
	return tunnel, typedAuthCode(code), err
}
