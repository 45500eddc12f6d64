package receiver

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/mailbox"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestMail(t *testing.T) {
	simnet.RealTime(t, "a mail server")
	server := mailbox.Start(t, "127.0.0.1")
	usual := hostName
	hostName = func(context.Context) string { return "db1" } // the server refuses that as a greeting
	t.Cleanup(func() { hostName = usual })
	good := api.Receiver{Kind: "mail", Address: "s3cret@example.net", Server: server.StartTLS, CA: server.CA, User: mailbox.User, Password: mailbox.Password}
	implicit := good
	implicit.Server, implicit.TLS = server.TLS, "tls"
	for i, r := range []api.Receiver{good, implicit, {Kind: "mail", Address: good.Address, Server: server.Plain}} {
		if err := Reach(t.Context(), r); err != nil {
			t.Fatal(i, err)
		}
		if err := Send(t.Context(), r, odd); err != nil {
			t.Fatal(i, err)
		}
		mails := server.Mails()
		if len(mails) != i+1 {
			t.Fatalf("mails %+v, want %d", mails, i+1)
		}
		m := mails[i]
		if len(m.To) != 1 || m.Headers["Bcc"] != "" || !strings.HasPrefix(m.Headers["Content-Type"], "text/plain") || m.Body != odd.Plain().body() {
			t.Errorf("mail %+v", m)
		}
	}
	for want, spoil := range map[string]func(*api.Receiver){
		"the login with code 535":     func(r *api.Receiver) { r.Password = "s3cret" },
		"or login with code 530":      func(r *api.Receiver) { r.User, r.Password = "", "" },
		"the recipient with code 550": func(r *api.Receiver) { r.Address = "s3cret@example.org" },
		"unknown CA":                  func(r *api.Receiver) { r.CA = "" },
		"no usable STARTTLS":          func(r *api.Receiver) { r.Server = server.Plain },
		"does not speak TLS":          func(r *api.Receiver) { r.TLS = "tls" },
		"a login needs TLS":           func(r *api.Receiver) { r.TLS = "none" },
		"one name@domain":             func(r *api.Receiver) { r.Address += "\r\nBcc: other@example.net" },
	} {
		r := good
		spoil(&r)
		wantFailure(t, Send(t.Context(), r, odd), want)
		_, err := Try(t.Context(), r, odd)
		wantFailure(t, err, want)
	}
	if answer, err := Try(t.Context(), good, odd); answer != "250 OK" {
		t.Errorf("the answer %q, %v", answer, err)
	}
	good.Address = "s3cret@example.org"
	_, err := Try(t.Context(), good, odd)
	wantFailure(t, err, "no mailbox ***")
}

func TestGreeting(t *testing.T) {
	for _, c := range [][3]string{
		{"db1.example.net", "127.0.0.1", "db1.example.net"}, {"db1", "127.0.0.1", "[127.0.0.1]"}, {"localhost.localdomain", "::1", "[IPv6:::1]"},
	} {
		if got := greeting(c[0], &net.TCPAddr{IP: net.ParseIP(c[1])}); got != c[2] {
			t.Errorf("%s greets as %s, want %s", c[0], got, c[2])
		}
	}
}
