package serviceaddress

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/zerokeeper/zero/cli/internal/reload"
)

// follow makes the proxy serve at the ordered address. Its error concerns only the main port, without which the host is unfit.
func (c *Client) follow() error {
	_, live := c.ordered()
	at, _ := netip.ParseAddrPort(live.Address) // zero without an order
	c.door.moveTo(at.Addr())
	c.door.cut(at.Addr())
	bound, _ := netip.ParseAddrPort(c.proxy.Bound.String()) // that of a TCP port
	if !at.IsValid() || bound.Addr().IsLoopback() || c.proxy.Fitness() == 0 {
		c.closePorts()
		return nil
	}
	c.followExtra(at)
	served := bound.Addr().IsUnspecified() && bound.Port() == at.Port()
	return c.keep(&c.port, !served, at, c.proxy.Serve)
}

func (c *Client) followExtra(at netip.AddrPort) {
	extra := c.proxy.ExtraPorts()
	c.noHidden = c.keep(&c.hiddenPort, extra && at.Port() != serverPort, netip.AddrPortFrom(at.Addr(), hiddenPort), c.proxy.Serve)

	reader, _ := netip.ParseAddrPort(c.proxy.Reader) // zero if it has no host, and so listens everywhere
	elsewhere := reader.IsValid() && !reader.Addr().IsUnspecified() && !reader.Addr().IsLoopback()
	noReader := c.keep(&c.readerPort, extra && elsewhere, netip.AddrPortFrom(at.Addr(), reader.Port()), c.proxy.ServeReaders)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noReader = noReader
}

// keep opens or closes one port at the service address.
func (c *Client) keep(port *reload.Port, wanted bool, at netip.AddrPort, serve func(net.Listener)) error {
	if !wanted {
		port.Close(c.proxy.Process)
		return nil
	}
	err := port.Open(c.proxy.Process, "service "+at.String(), func() (net.Listener, error) { return listenAhead(at) }, func(ln net.Listener) { serve(c.Watch(ln)) })
	if err != nil {
		return fmt.Errorf("its proxy cannot open the port: %w", err)
	}
	return nil
}

func (c *Client) closePorts() {
	for _, port := range []*reload.Port{&c.port, &c.readerPort, &c.hiddenPort} {
		port.Close(c.proxy.Process)
	}
}

// ReaderFault returns why the reader port is closed at the service address, or nil.
func (c *Client) ReaderFault() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.noReader
}

// why3306IsClosed completes zeroaddress's report on the live address.
func (c *Client) why3306IsClosed(w wish, a answer, reported string) string {
	switch {
	case c.noHidden != nil:
		return c.noHidden.Error()
	case w.Redirect && !a.KnowsRedirect:
		return "zeroaddress still runs an earlier release: run `systemctl restart zeroaddress`, on the holder last"
	}
	return reported
}
