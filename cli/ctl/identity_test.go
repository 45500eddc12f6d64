package ctl

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// keeperPort shakes hands as a keeper of ca. Without a CA it hangs up, as a keeper without a join file does.
func keeperPort(t *testing.T, ca *trust.Authority) string {
	t.Helper()
	var holder *trust.Holder
	if ca != nil {
		var err error
		if holder, err = ca.Issue(api.Identity{Role: api.RoleKeeper, Name: "k"}); err != nil {
			t.Fatal(err)
		}
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var served sync.WaitGroup
	served.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			if holder != nil {
				_ = tls.Server(conn, holder.ServerTLS()).HandshakeContext(context.Background()) // the caller judges it
			}
			conn.Close()
		}
	})
	t.Cleanup(func() { ln.Close(); served.Wait() })
	return ln.Addr().String()
}

// TestPlainEndsWithTheFirstProof: between "trust init" and the last keeper's join file zeroctl works and warns. Afterwards it never calls plain.
func TestPlainEndsWithTheFirstProof(t *testing.T) {
	f := found(t)
	ready, lacking, foreign := keeperPort(t, f.ca), keeperPort(t, nil), keeperPort(t, found(t).ca)
	presents := func(keepers, warning string) bool {
		t.Helper()
		f.fake = &fake{handlers: map[string]handler{api.TrustStatus: say(api.TrustStatusAnswer{})}}
		if got := f.do("trust", "status", "--keepers", keepers).is(t, ExitOK, warning); warning == "" && got.err != "" {
			t.Errorf("keepers %s: %s", keepers, got.err)
		}
		return f.fake.opened.Identity != nil
	}
	if !presents(foreign, "") {
		t.Error("zeroctl calls a keeper of another fleet without TLS")
	}
	if presents(ready+","+lacking, "calling without TLS, because zerokeeper.join is not in use yet on "+lacking) {
		t.Error("zeroctl cannot reach the keeper that lacks its join file")
	}
	f.do("trust", "close", "--keepers", ready+","+lacking).is(t, ExitRefused, "upgrade the keepers at "+lacking)
	if !presents(ready, "") || !presents(lacking, "") {
		t.Error("zeroctl calls without TLS after a keeper has proved itself")
	}
}

func TestIdentityFile(t *testing.T) {
	f := found(t).with(t, map[string]handler{api.TrustStatus: say(api.TrustStatusAnswer{})})
	write := func(name string, content []byte) string {
		path := filepath.Join(f.home, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)); err != nil {
			t.Fatal(err)
		}
		return path
	}
	identity := func(role string, left time.Duration) []byte {
		holder := trust.New()
		request, err := holder.Request()
		if err != nil {
			t.Fatal(err)
		}
		key, _, err := trust.ParseRequest(request)
		if err != nil {
			t.Fatal(err)
		}
		der, err := f.ca.SignUntil(api.Identity{Role: role, Name: "x"}, key, moment.Add(left))
		if err == nil {
			err = holder.Install(der, f.ca.Roster(api.TrustClosed))
		}
		if err != nil {
			t.Fatal(err)
		}
		return holder.File()
	}
	public := write("public.pem", identity(api.RoleViewer, trust.Lifetime))
	if err := os.Chmod(public, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		identity string
		exit     int
		words    string
	}{
		{"", ExitOK, "operator first"},
		{"none", ExitOK, "no identity"},
		{write("late.pem", identity(api.RoleOperator, 29*24*time.Hour)), ExitOK, `expires at 2026-03-30 02:03 UTC: run "zeroctl trust renew"`},
		{filepath.Join(f.home, "absent.pem"), ExitBadInput, "no such file"},
		{filepath.Join(f.home, "zeroproxy.join"), ExitBadInput, "join file"},
		{write("cut.pem", identity(api.RoleViewer, trust.Lifetime)[:500]), ExitBadInput, "cut off"},
		{write("agent.pem", identity(api.RoleAgent, 0)), ExitBadInput, "identity of agent x"},
		{public, ExitBadInput, "chmod"},
	} {
		f.env["ZERO_IDENTITY"] = test.identity
		f.do("trust", "status").is(t, test.exit, test.words)
	}

	f.env = map[string]string{"HOME": f.home, "XDG_CONFIG_HOME": filepath.Join(f.home, "xdg")}
	f.do("trust", "status").is(t, ExitOK, "no identity")
	write("xdg/zero/identity.pem", []byte("damaged"))
	f.do("trust", "status").is(t, ExitBadInput, "--identity none")
}

// TestRefusedIdentityIsNoOutage: status must not send an operator to look for dead keepers.
func TestRefusedIdentityIsNoOutage(t *testing.T) {
	for _, code := range []api.Code{api.ForeignIdentity, api.Revoked, api.IdentityExpired, api.PlainRefused} {
		r := run{fake: &fake{nodes: map[string]handler{"k2:1": refuse(code, "the reason")}}}
		r.do("status", "--keepers", "k1:1,k2:1").is(t, ExitRefused, api.Errorf(code, "the reason").Error()+"\n"+exit.Advice(&api.Error{Code: code}))
	}
}
