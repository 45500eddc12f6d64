package setup

import (
	"context"
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

const (
	localSocket = "/run/zeroproxy/mysql.sock"
	// defaultSocket is what the host name localhost means to the clients of Debian and Ubuntu.
	defaultSocket = "/run/mysqld/mysqld.sock"
	defaultPort   = 3306
	socketRule    = "/etc/tmpfiles.d/zero-local.conf"
)

// serverPrograms show a server that is installed, though it may not run now.
var serverPrograms = []string{
	"/usr/sbin/mariadbd", "/usr/sbin/mysqld", "/usr/libexec/mariadbd", "/usr/libexec/mysqld", "/usr/bin/mariadbd", "/usr/bin/mysqld", "/usr/local/mysql/bin/mysqld",
}

// placeLocal gives the proxy the clients' default port and socket, unless a server on this host has them or may want them.
func (h *host) placeLocal(ctx context.Context) error {
	taken := []string{identityFile, settingsFile("ctl"), settingsFile(api.RoleProxy), joinFile(api.RoleProxy), link.TrustDir(dataDir(api.RoleProxy))}
	if path := find(taken, exists); path != "" {
		return refuse("%s exists, so zero was installed here by hand: take the host out of its fleet, and move that away", path)
	}
	if _, err := user.LookupGroup(program(api.RoleProxy)); err != nil {
		return refuse("%w: install zero's package, which has the user, the groups and the units", err)
	}
	hasServer := slices.ContainsFunc(serverPrograms, exists) || exists(defaultSocket) || tryPort(ctx, defaultPort) != nil
	h.Local.Port, h.Local.Linked = h.port(api.RoleProxy), !hasServer && exists("/etc/debian_version")
	if hasServer {
		h.result.note("Port %d and the default socket are left to this host's own database server.", defaultPort)
	} else if h.Ports[api.RoleProxy] == 0 {
		h.Local.Port = defaultPort
	}
	if h.Local.Port == h.port("proxy-http") {
		return refuse("proxy and proxy-http both have port %d: give one of them another --port", h.Local.Port)
	}
	for name, port := range map[string]int{api.RoleProxy: h.Local.Port, "proxy-http": h.port("proxy-http")} {
		if err := tryPort(ctx, port); err != nil {
			return refuse("zeroproxy needs %s: %w: stop the program that `ss -ltnp` shows there, or give --port %s=NUMBER", onLoopback(port), err, name)
		}
	}
	return nil
}

func tryPort(ctx context.Context, number int) error {
	port, err := link.Network{}.Listen(ctx, onLoopback(number), 1, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	return port.Close()
}

// linkSocket uses a rule of systemd-tmpfiles, whose type L replaces nothing that exists.
func linkSocket(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Dir(socketRule), 0o755); err != nil {
		return err
	}
	rule := "# Written by zeroctl join, and removed by zeroctl leave.\nL " + defaultSocket + " - - - - " + localSocket + "\n"
	if err := durable.Write(socketRule, []byte(rule), 0o644); err != nil {
		return err
	}
	return command(ctx, "systemd-tmpfiles", "--create", socketRule)
}

// unlinkSocket leaves the socket of a server that was installed meanwhile.
func unlinkSocket() error {
	err := os.RemoveAll(socketRule)
	if target, notLink := os.Readlink(defaultSocket); notLink == nil && target == localSocket {
		err = errors.Join(err, os.Remove(defaultSocket))
	}
	return err
}
