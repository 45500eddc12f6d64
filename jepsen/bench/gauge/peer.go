package gauge

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// StartPeer runs a command whose last argument becomes a file with conf. It returns once addr accepts connections.
func StartPeer(ctx context.Context, f *fleet.Fleet, name, addr, conf string, command ...string) (pid int, err error) {
	file := filepath.Join(f.Dir(), name+".conf")
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		return 0, err
	}
	proc, err := f.NewProc(fleet.ProcConfig{
		Name: name, Path: command[0], Args: slices.Concat(command[1:], []string{file}), KillOnClose: true,
		Ready: func(ctx context.Context) error {
			nc, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			if err != nil {
				return err
			}
			return nc.Close()
		},
	})
	if err != nil {
		return 0, err
	}
	if err := proc.Start(ctx); err != nil {
		return 0, err
	}
	return proc.PID(), nil
}
