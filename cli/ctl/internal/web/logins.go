package web

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/goccy/go-yaml"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/console"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/trust"
)

// minToken is the least length of a login's token. The console does not slow down guesses.
const minToken = 24

// loginEntry is one person in the file of --logins.
type loginEntry struct {
	Name     string `yaml:"name"`
	Role     string `yaml:"role"`
	Token    string `yaml:"token"`    // a reference
	Identity string `yaml:"identity"` // a file
}

// consoleLogins returns the people who may log in, and tells watch of them.
func consoleLogins(a *app.App, f *consoleFlags, watch *leavers) ([]console.Login, error) {
	if f.login {
		own := console.Login{Name: terminal.Operator(), Token: rand.Text()}
		id, proved := a.Conn.Network().Trust.Identity()
		if proved {
			own.Name = id.Name
		}
		if !proved || id.Role == api.RoleOperator {
			own.Write = writerFor(a, own.Name, func() (*trust.Holder, error) { return a.Conn.Network().Trust, nil })
		}
		watch.people = []loginEntry{{Name: own.Name}}
		return []console.Login{own}, nil
	}
	if f.logins == "" {
		return nil, nil
	}
	entries, err := readLogins(f.logins)
	if err != nil {
		return nil, err
	}
	watch.people = entries
	if len(entries) == 0 {
		return nil, exit.BadInputf("--logins: %s names nobody", f.logins)
	}
	var logins []console.Login
	for i, e := range entries {
		l, err := loginOf(a, e)
		if err == nil && slices.ContainsFunc(logins, func(o console.Login) bool { return o.Name == l.Name || o.Token == l.Token }) {
			err = errors.New("an earlier entry has the same name or the same token")
		}
		if err != nil {
			return nil, exit.BadInputf("--logins: entry %d (%q): %w", i+1, e.Name, err)
		}
		logins = append(logins, l)
	}
	return logins, nil
}

func readLogins(path string) (entries []loginEntry, err error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, exit.BadInputf("--logins: %w", err)
	}
	if err := yaml.UnmarshalWithOptions([]byte(conf.TrimBOM(string(content))), &entries, yaml.Strict()); err != nil {
		// The parser's own message would quote the file, which may have a token by mistake.
		return nil, exit.BadInputf("--logins: %s is no list of name, role, token and identity: %s", path, yaml.FormatError(err, false, false))
	}
	return entries, nil
}

func loginOf(a *app.App, e loginEntry) (console.Login, error) {
	if e.Name == "" || e.Role != api.RoleOperator && e.Role != api.RoleViewer {
		return console.Login{}, errors.New("want a name, and the role operator or viewer")
	}
	secret, err := conf.ResolveSecret(e.Token, daemon.ReadSecretFile, a.Streams.LookupEnv, false)
	if err != nil {
		return console.Login{}, fmt.Errorf("token: %w", err)
	}
	l := console.Login{Name: e.Name, Token: conf.TrimBOM(secret.Reveal())}
	if len(l.Token) < minToken {
		return l, fmt.Errorf("the token needs at least %d characters: `openssl rand -hex 16` makes one", minToken)
	}
	if e.Role == api.RoleViewer {
		return l, nil
	}
	identity := func() (*trust.Holder, error) { return e.holder(a.Conn.Network().Trust != nil) }
	_, err = identity()
	l.Write = writerFor(a, e.Name, identity)
	return l, err
}

// holder reads the operator's own identity. The keepers record a certificate's name, so the console's would hide the person.
func (e loginEntry) holder(needed bool) (*trust.Holder, error) {
	if e.Identity == "" && needed {
		return nil, fmt.Errorf("an operator needs an identity, or the audit log could not name them: `zeroctl trust issue operator %s --out FILE` makes one", e.Name)
	} else if e.Identity == "" {
		return nil, nil
	}
	holder, err := trust.Load(e.Identity)
	if err != nil {
		return nil, err
	}
	if id, _ := holder.Identity(); id.Role != api.RoleOperator || id.Name != e.Name {
		return nil, fmt.Errorf("%s is the identity of %s %s, and not of operator %s", e.Identity, id.Role, id.Name, e.Name)
	}
	return holder, nil
}

// writerFor connects anew for each change. A renewed identity then counts at once, and no session has grown old.
func writerFor(a *app.App, person string, identity func() (*trust.Holder, error)) console.Writer {
	return func(ctx context.Context, name string, in, out any) error {
		holder, err := identity()
		if err != nil {
			return api.Errorf(api.Forbidden, "the identity of %s cannot be used: %v", person, err)
		}
		return a.Conn.WriteAs(ctx, person, holder, name, in, out)
	}
}
