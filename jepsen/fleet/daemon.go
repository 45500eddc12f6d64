package fleet

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
)

// Flags are further flags for every process of a kind. They come after the fleet's own, and before those of a single process.
type Flags struct {
	Keeper, Proxy, Agent, Ctl []string
}

// Process says where and how one of zero's daemons runs. The zero value runs the fleet's program on loopback.
type Process struct {
	// Host is where the daemon runs and listens.
	Host Host
	// Path is a program to run instead of the one in the fleet's BinDir.
	Path string
	// Wrapper is a command that runs the program, such as prlimit with its options.
	Wrapper []string
	// Data is the data directory. Empty: "data" in the process's directory.
	Data string
	// Env is appended to the environment.
	Env []string
	// Ready is what Start waits for. Nil: /readyz answers 200.
	Ready func(context.Context) error
	// NoJoinFile leaves a daemon of a closed fleet without the fleet's join file.
	NoJoinFile bool
	// KillOnClose makes Fleet.Close kill the daemon instead of stopping it.
	KillOnClose bool
}

// AtOnce is the Ready of a daemon whose Start must not wait.
func AtOnce(context.Context) error { return nil }

// Daemon is what keepers, proxies and agents have in common.
type Daemon struct {
	*Proc
	http string
}

// HTTP is the host:port of the HTTP endpoint.
func (d *Daemon) HTTP() string { return d.http }

// URL is a URL of the HTTP endpoint. path begins with a slash.
func (d *Daemon) URL(path string) string { return "http://" + d.http + path }

// Probe returns nil if a page answers 200.
func (d *Daemon) Probe(ctx context.Context, path string) error {
	return probeHTTP(d.URL(path), StatusOK)(ctx)
}

// newDaemon registers one of zero's daemons, with the flags that all share.
func (f *Fleet) newDaemon(ctx context.Context, j *joiner, name string, httpPort int, p Process, args ...[]string) (*Daemon, error) {
	if p.Path == "" {
		bin, err := f.BinDir(ctx)
		if err != nil {
			return nil, err
		}
		p.Path = filepath.Join(bin, "zero"+j.role)
	}
	http, err := f.Listen(p.Host, httpPort)
	if err != nil {
		return nil, err
	}
	d := &Daemon{http: http}
	if p.Ready == nil {
		p.Ready = probeHTTP(d.URL("/readyz"), StatusOK)
	}
	shared := []string{p.Path, "--name", name, "--data", cmp.Or(p.Data, filepath.Join(f.dir, name, "data")), "--http", http}
	var prepare func(context.Context, []string) error
	if f.Closed() && !p.NoJoinFile {
		if err := f.InitTrust(ctx); err != nil {
			return nil, err
		}
		j.fleet, j.file = f, f.trustFile("of-"+name+".join")
		shared, prepare = append(shared, "--join-file", j.file), j.prepare
	}
	command := slices.Concat(p.Wrapper, shared, f.shippedFlags(j.role), slices.Concat(args...))
	d.Proc, err = f.NewProc(ProcConfig{
		Name: name, Path: command[0], Args: command[1:], Env: p.Env, NetNS: p.Host.netNS, Ready: p.Ready, KillOnClose: p.KillOnClose, prepare: prepare,
	})
	return d, err
}

// Starter is a process of the fleet.
type Starter interface {
	Start(ctx context.Context, extra ...string) error
}

// StartAll starts processes at the same time, and waits until all are ready.
func StartAll[P Starter](ctx context.Context, procs ...P) error {
	return each(ctx, len(procs), func(ctx context.Context, i int) error { return procs[i].Start(ctx) })
}
