package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/transport/api"
)

// Operator is the name in the identity that zeroctl uses.
const Operator = "lab"

// trustMode resolves Options.Trust.
func trustMode(opts Options) (api.TrustMode, error) {
	mode := cmp.Or(opts.Trust, api.TrustMode(os.Getenv("TRUST")), api.TrustClosed)
	if mode != api.TrustOpen && mode != api.TrustClosed {
		return "", fmt.Errorf("a fleet cannot begin as %q: want %s or %s", mode, api.TrustOpen, api.TrustClosed)
	}
	return mode, nil
}

// Closed reports whether the fleet gives each daemon a join file, so that it forms closed.
func (f *Fleet) Closed() bool { return f.opts.Trust == api.TrustClosed }

// trustFile is a path among the files of `zeroctl trust init`.
func (f *Fleet) trustFile(name string) string { return filepath.Join(f.dir, ".trust", name) }

// IdentityFile is the operator's identity, which InitTrust writes. From then on every command of Run has it in ZERO_IDENTITY.
func (f *Fleet) IdentityFile() string { return f.trustFile(Operator + ".pem") }

// InitTrust runs `zeroctl trust init` once. A closed fleet calls it for its first daemon.
func (f *Fleet) InitTrust(ctx context.Context) error {
	f.trust.once.Do(func() {
		_, f.trust.err = f.Ctl(ctx, "trust", "init", "--nodes", "--dir", f.trustFile(""), "--name", Operator, "--identity", f.IdentityFile())
		f.trust.begun.Store(f.trust.err == nil)
	})
	return f.trust.err
}

// FirstJoinFile returns the join file that `zeroctl trust init` made for a program, such as "zeroproxy".
func (f *Fleet) FirstJoinFile(ctx context.Context, program string) (path string, err error) {
	return f.trustFile(program + ".join"), f.InitTrust(ctx)
}

// Token runs `zeroctl trust token` with the role, the name and further flags, and saves the token as a join file.
func (f *Fleet) Token(ctx context.Context, path, role, name string, flags ...string) error {
	token, err := f.Ctl(ctx, append([]string{"trust", "token", role, name}, flags...)...)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(token), 0o600)
}

// noIdentity hides the identity of the person who runs the tests.
const noIdentity = "ZERO_IDENTITY=none"

// environment is that of a command.
func (f *Fleet) environment() []string {
	if f.trust.begun.Load() {
		return append(os.Environ(), "ZERO_IDENTITY="+f.IdentityFile())
	}
	return append(os.Environ(), noIdentity)
}

// joiner gives a daemon of a closed fleet its join file, as an operator would.
type joiner struct {
	fleet *Fleet
	role  string
	later bool     // the first join files do not serve this daemon
	flags []string // of its tokens
	file  string

	mu    sync.Mutex
	began bool // the daemon has run before
}

// prepare runs before each start. A later host, and a host that has lost its directory, get a token from the keepers.
// A first keeper keeps its join file, with which it needs no quorum.
func (j *joiner) prepare(ctx context.Context, args []string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	again := j.began
	j.began = true
	switch {
	case !j.later && !again:
		first, err := j.fleet.FirstJoinFile(ctx, "zero"+j.role)
		if err != nil {
			return err
		}
		text, err := os.ReadFile(first)
		if err != nil {
			return err
		}
		return os.WriteFile(j.file, text, 0o600)
	case !j.later && j.role == api.RoleKeeper:
		return nil
	}
	if _, err := os.Stat(filepath.Join(lastValue(args, "--data"), "trust")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	flags := j.flags
	if again {
		flags = append(slices.Clone(flags), "--replace")
	}
	return j.fleet.Token(ctx, j.file, j.role, lastValue(args, "--name"), flags...)
}

// lastValue returns the value of a flag's last occurrence, which is the one that counts.
func lastValue(args []string, flag string) (value string) {
	for i := 1; i < len(args); i++ {
		if args[i-1] == flag {
			value = args[i]
		}
	}
	return value
}

// tokenFlags returns a daemon's flags for some kinds of token. In a closed fleet the identities take their place.
func (f *Fleet) tokenFlags(daemon string, kinds ...string) (flags []string, _ error) {
	if f.Closed() {
		return nil, nil
	}
	for _, kind := range kinds {
		ref, err := f.Secret(daemon+"-"+kind, kind)
		if err != nil {
			return nil, err
		}
		flags = append(flags, "--"+kind+"-token-ref", ref)
	}
	return flags, nil
}
