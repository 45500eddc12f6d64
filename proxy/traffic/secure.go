package traffic

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/wire"
)

// ServeSecure is the [ingress.Handler] for op 1 inside TLS. The proxy shows its certificate of the fleet.
// The service's token and source list judge the client, as they do without TLS.
func (p *Proxy) ServeSecure(ctx context.Context, c *ingress.Conn) {
	config := p.cfg.Trust.ServerTLS()
	config.ClientAuth, config.NextProtos = tls.NoClientCert, []string{ingress.ServiceALPN}
	conn := tls.Server(relay.Direct(c.TCPConn), config)
	var q request
	head := make([]byte, wire.HeaderSize)
	_, err := io.ReadFull(conn, head)
	if err == nil {
		q, err = p.requests.read(io.MultiReader(bytes.NewReader(head), conn), head)
	}
	t, ok := p.welcome(ctx, c, q, err)
	if !ok {
		return
	}
	s, source := t.service, c.Source()
	p.relays.Go(func() {
		err := p.forwardSecure(c, conn, t)
		c.Close()
		p.finish(source, s, t.target, err)
	})
}

func (p *Proxy) forwardSecure(c *ingress.Conn, client *tls.Conn, t ticket) error {
	if !p.cfg.Files.Take(1) {
		return errNoFiles
	}
	defer p.cfg.Files.Give(1)
	preamble, err := proxyHeader(t.proxyProtocol, c.Source(), c.Local)
	if err != nil {
		return err
	}
	target, err := relay.Dial(t.ctx, "tcp", t.target, p.cfg.Check)
	if err != nil {
		return fmt.Errorf("%w: %w", relay.ErrNotConnected, err)
	}
	t.service.relayed.Add(1)
	if len(preamble) > 0 { // it fits into the empty send buffer
		if _, err := target.Write(preamble); err != nil {
			return errors.Join(err, target.Close())
		}
	}
	return relay.JoinSecure(t.ctx, client, target, t.options)
}
