package tunnel

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/rpc"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestAUserRefusesANodeWithoutTheKeepersVoucher(t *testing.T) {
	const code = "ABCDEFGHIJKLMNOP"
	cert, err := auth.Pinned(filepath.Join(t.TempDir(), "node.pem"))
	if err != nil {
		t.Fatal(err)
	}
	ln, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{cert}, NextProtos: []string{protocol.ALPN}})
	if err != nil {
		t.Fatal(err)
	}
	admitAll := rpc.Handle(func(_ context.Context, req *rpc.Request[protocol.ConnectRequest]) (protocol.ConnectAnswer, error) {
		if bytes.Contains(req.Body.Proof, []byte(code)) {
			t.Error("the node has got the auth code")
		}
		return protocol.ConnectAnswer{Voucher: req.Body.Proof}, nil
	}, nil)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if conn, err := ln.Accept(); err == nil {
			if inv, err := protocol.NewInvoker(conn.(*tls.Conn), wire.Config{Handler: admitAll}); err == nil {
				inv.Serve(t.Context())
			}
		}
	}()
	user := &User{TunnelID: "1", AuthCode: code, Target: "db:22", Nodes: []string{ln.Addr().String()}}
	if err := user.Admit(t.Context()); !errors.Is(err, ErrImpostor) {
		t.Errorf("got %v", err)
	}
	user.Close()
	ln.Close()
	<-ended
}
