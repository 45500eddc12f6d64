package setup

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/trust"
)

// The console's service. zeroconsole.service names the same places.
const (
	consoleService  = "zeroconsole" // and its user
	consoleSettings = settingsDir + "/zeroconsole.env"
	consoleDir      = dataRoot + "/console"
	consoleIdentity = consoleDir + "/identity.pem"
	consoleLogins   = consoleDir + "/logins.yaml"
	consoleToken    = consoleDir + "/token"
	consoleTLS      = consoleDir + "/tls.pem"
)

// Each of these steps makes the other due again.
const (
	stepConsole     = "console"
	stepStopConsole = "stop console"
)

// consoleOf names the operator as whom a host's console acts.
func consoleOf(host string) string { return "console@" + host }

func (r *record) consoleAddress() string { return net.JoinHostPort(r.IP, strconv.Itoa(r.ConsolePort)) }

// consoleBind is every address of a host with a name, which may stand for a loopback address on that host itself.
func (r *record) consoleBind() string {
	if net.ParseIP(r.IP) == nil {
		return ":" + strconv.Itoa(r.ConsolePort)
	}
	return r.consoleAddress()
}

// consoleSteps carries out --console. Without that flag the console stays as it is.
func (h *host) consoleSteps() ([]step, error) {
	switch {
	case h.Console == nil:
		return nil, nil
	case *h.Console == 0:
		return h.stopConsoleSteps(true), nil
	case h.ConsolePort == 0:
		h.ConsolePort = *h.Console
		if err := h.checkConsolePort(); err != nil {
			return nil, refuse("the console cannot listen on %s: %w: choose another port with --console=PORT", h.consoleAddress(), err)
		}
	case h.ConsolePort != *h.Console:
		return nil, refuse("this host's console has the port %d: give --console=%[1]d, or remove it first with --console=0", h.ConsolePort)
	}
	text := "Start the web console on https://" + h.consoleAddress() + "/, with a login as the operator " + consoleOf(h.Name) + "."
	return []step{{stepConsole, text, h.startConsole}}, nil
}

func (r *record) checkConsolePort() error {
	for port := range defaultPorts {
		if r.listen(port) == r.consoleAddress() {
			return errors.New("that is the port for " + port)
		}
	}
	listener, err := net.Listen("tcp", r.consoleBind())
	if err != nil {
		return err
	}
	return listener.Close()
}

func (h *host) startConsole(ctx context.Context) error {
	h.makeDue(stepStopConsole)
	if err := h.store(); err != nil {
		return err
	}
	if _, err := user.Lookup(consoleService); err != nil {
		err := command(ctx, "useradd", "--system", "--user-group", "--home-dir", consoleDir, "--no-create-home", "--shell", "/usr/sbin/nologin", consoleService)
		if err != nil {
			return err
		}
	}
	if err := h.writeConsole(ctx); err != nil {
		return err
	}
	if err := errors.Join(systemctl(ctx, "enable", consoleService), systemctl(ctx, "restart", consoleService)); err != nil {
		return err
	}
	return await(ctx, patience, func() error {
		attempt, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		conn, err := new(resolve.Dialer).DialContext(attempt, "tcp", h.consoleAddress())
		if err != nil {
			return notUp("console", "does not answer on "+h.consoleAddress())
		}
		return conn.Close()
	})
}

// writeConsole gives the console an identity of its own, because its user must not read root's.
func (h *host) writeConsole(ctx context.Context) error {
	name, identity := consoleOf(h.Name), trust.New()
	request, err := identity.Request()
	if err != nil {
		return err
	}
	var issued api.IssueAnswer
	if err := h.fleet.write(ctx, api.TrustIssue, api.IssueRequest{Role: api.RoleOperator, Name: name, Request: request, Replace: true}, &issued); err != nil {
		return err
	}
	if err := errors.Join(identity.Install(issued.Certificate, issued.Roster), os.MkdirAll(consoleDir, 0o700)); err != nil {
		return err
	}
	logins := fmt.Appendf(nil, "%s- name: %q\n  role: operator\n  token: ${file:%s}\n  identity: %s\n", settingsHead, name, consoleToken, consoleIdentity)
	settings := fmt.Appendf(nil, "%sLISTEN=%s\nURL=https://%s/\nTLS_CERT=%s\nTLS_KEY=%[4]s\nFLAGS=\n", settingsHead, h.consoleBind(), h.consoleAddress(), consoleTLS)
	_, err = auth.Pinned(consoleTLS)
	return errors.Join(err,
		durable.Write(consoleIdentity, identity.File(), 0o600),
		durable.Write(consoleToken, []byte(rand.Text()+"\n"), 0o600),
		durable.Write(consoleLogins, logins, 0o600),
		durable.Write(consoleSettings, settings, 0o644),
		command(ctx, "chown", "--recursive", consoleService+":", consoleDir))
}

// stopConsoleSteps removes the console, if the host has one. revoke is false if no keeper can be told.
func (h *host) stopConsoleSteps(revoke bool) []step {
	if h.ConsolePort == 0 {
		return nil
	}
	return []step{{stepStopConsole, "Stop the web console, and delete its logins and its identity.", func(ctx context.Context) error {
		if err := systemctl(ctx, "disable", "--now", consoleService); err != nil {
			return err
		}
		if revoke {
			if err := h.fleet.revoke(ctx, func(id api.Enrolment) bool { return id.Name == consoleOf(h.Name) }); err != nil {
				return err
			}
		}
		h.ConsolePort = 0
		h.makeDue(stepConsole)
		return errors.Join(os.RemoveAll(consoleSettings), os.RemoveAll(consoleDir))
	}}}
}

func (r *record) makeDue(step string) {
	r.Done = slices.DeleteFunc(r.Done, func(name string) bool { return name == step })
}

// tellOfConsole names the token's file and not the token, because setup's output often ends up in a log.
func (h *host) tellOfConsole() error {
	if h.Console == nil || h.ConsolePort == 0 {
		return nil
	}
	pair, err := auth.ReadKeyPair(consoleTLS, consoleTLS)
	if err != nil {
		return err
	}
	h.result.next("The console is on https://%s/. Log in with the token in %s.", h.consoleAddress(), consoleToken)
	h.result.next("A browser asks once about its self-signed certificate, whose SHA-256 fingerprint is %x.", sha256.Sum256(pair.Certificate[0]))
	return nil
}
