package tunnels

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	maxDialed     = 8192            // connections at once; further ones wait in the listener's queue
	proxyTimeout  = 2 * time.Second // to connect to a proxy while another proxy is left to try
	proxyCheckAge = time.Second     // how long a check of the proxies stays valid
	dialHalfClose = 24 * time.Hour  // long, so that the service's own half-close timeout decides
)

// errNoAnswer explains a silent close, because op 1 has no reply that could give the reason.
var errNoAnswer = errors.New("the connection ended without an answer; a proxy does that for a wrong service, field or token, and for a forbidden or unreachable target")

// serviceDialer opens connections to one service.
type serviceDialer struct {
	service, field string
	proxies        []string
	token          func() (string, error)
	timeout        time.Duration
	identity       atomic.Pointer[trust.Holder] // nil: connections use no TLS
	reload         func() *trust.Holder         // reads the identity again; nil if that fails
	last           atomic.Int64                 // index of the proxy that accepted last

	checking sync.Mutex
	checked  time.Time
}

func serviceDialCommand(a *app.App) *cobra.Command {
	var listen, ref string
	d := &serviceDialer{token: func() (string, error) { return "", nil }}
	cmd := &cobra.Command{
		Use: "dial NAME --proxy HOST:PORT", Short: "Connect unmodified programs to a service", Args: command.OneName,
		Long: `Opens each connection with the service's frame and then relays its bytes. The command needs
no keeper. It reads the token for each connection, so a changed file takes effect at once.
With an identity it uses TLS up to the proxy, which must be of the same fleet.

With --listen it serves a local port until interrupted. Otherwise it relays the standard
input and output until the target closes. It then exits with 1 if no byte came back.`,
		Example: `  zeroctl service dial web --proxy p1:4885,p2:4885 --token-ref '${file:/etc/zero/web.token}' --listen 127.0.0.1:8080
  ssh -o ProxyCommand="zeroctl service dial ssh --proxy p1:4885 --field %h --token-ref '\${env:TOKEN}'" db1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			d.service, d.timeout = args[0], a.Conn.Timeout
			if cmd.Flags().Changed("token-ref") {
				d.token = func() (string, error) { return input.Secret(a, "token-ref", ref) }
			}
			if err := d.check(); err != nil {
				return err
			}
			if err := a.Conn.Identify(); err != nil {
				return err
			}
			d.identity.Store(a.Conn.Network().Trust)
			d.reload = func() *trust.Holder {
				holder, _, _ := a.Conn.LoadIdentity() // the caller reports the refusal that led here
				return holder
			}
			if listen == "" {
				return d.pipe(cmd.Context(), a.Streams.In, a.Streams.Out)
			}
			return dialListen(cmd.Context(), a, d, listen)
		},
	}
	cmd.Flags().StringSliceVar(&d.proxies, "proxy", nil, "relay ports of the proxies as `host:port,...`; an unreachable proxy is skipped")
	cmd.Flags().StringVar(&d.field, "field", "", "field of the service's host (default: the default host)")
	cmd.Flags().StringVar(&ref, "token-ref", "", "the service's token: ${file:/path} or ${env:NAME}")
	cmd.Flags().StringVar(&listen, "listen", "", "local `host:port`; port 0 picks a free port")
	complete.Arg(a, cmd, serviceNames)
	return cmd
}

// check finds mistakes before the first connection.
func (d *serviceDialer) check() error {
	if len(d.proxies) == 0 {
		return exit.Usagef("--proxy is required: name the --frame-listen address of a zeroproxy")
	}
	for _, proxy := range d.proxies {
		if connection.CheckAddress(proxy) != nil {
			return exit.Usagef("--proxy %q: want host:port, such as p1:4885", proxy)
		}
	}
	_, err := d.frame()
	return err
}

func (d *serviceDialer) frame() ([]byte, error) {
	token, err := d.token()
	if err != nil {
		return nil, err
	}
	var mask wire.Mask
	rand.Read(mask[:])
	request := wire.TrafficRequest{Service: []byte(d.service), Field: []byte(d.field), Token: []byte(token)}
	return wire.AppendFrame(nil, wire.OpTraffic, mask, request.Append(nil))
}

// preferred returns the index of the proxy to try first. A connect proves too little, because the kernel accepts for a frozen proxy.
func (d *serviceDialer) preferred(ctx context.Context) int {
	d.checking.Lock()
	defer d.checking.Unlock()
	if len(d.proxies) > 1 && time.Since(d.checked) > proxyCheckAge {
		first := int(d.last.Load())
		for n := range d.proxies {
			if i := (first + n) % len(d.proxies); d.responds(ctx, d.proxies[i]) {
				d.last.Store(int64(i))
				break
			}
		}
		d.checked = time.Now()
	}
	return int(d.last.Load())
}

// responds reports whether a proxy closes an empty connection, as a running proxy does at once.
func (d *serviceDialer) responds(ctx context.Context, proxy string) bool {
	ctx, cancel := context.WithTimeout(ctx, min(d.timeout, proxyTimeout))
	defer cancel()
	c, err := link.Network{}.DialFramePort(ctx, proxy)
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { c.Close() })
	_ = c.CloseWrite() // a broken connection also ends the read below
	_, err = c.Read(make([]byte, 1))
	return err != nil && ctx.Err() == nil
}

// serviceConn is a connection to a proxy. Its bytes pass through stream, which is the socket or TLS above it.
type serviceConn struct {
	socket *net.TCPConn
	stream net.Conn
}

// send connects to one proxy, and sends the frame. After a rotation of the CA, only a renewed identity knows the proxy's certificate.
func (d *serviceDialer) send(ctx context.Context, proxy string, frame []byte) (serviceConn, error) {
	c, err := sendFrame(ctx, link.Network{Trust: d.identity.Load()}, proxy, frame)
	if code, _ := api.CodeOf(err); code == api.ForeignIdentity {
		if renewed := d.reload(); renewed != nil {
			d.identity.Store(renewed)
			return sendFrame(ctx, link.Network{Trust: renewed}, proxy, frame)
		}
	}
	return c, err
}

func sendFrame(ctx context.Context, network link.Network, proxy string, frame []byte) (serviceConn, error) {
	socket, err := network.DialFramePort(ctx, proxy)
	if err != nil {
		return serviceConn{}, err
	}
	c := serviceConn{socket, socket}
	if network.Trust != nil {
		if c.stream, err = network.SecureFramePort(ctx, socket); err != nil {
			err = fmt.Errorf("proxy %s: %w; --identity %s sends the token in clear", proxy, err, connection.NoIdentity)
		}
	}
	if err == nil {
		_, err = c.stream.Write(frame) // the frame fits into the empty send buffer, so the write does not wait
	}
	if err != nil {
		socket.Close()
	}
	return c, err
}

// open sends the frame to the first proxy that accepts.
func (d *serviceDialer) open(ctx context.Context) (serviceConn, error) {
	frame, err := d.frame()
	if err != nil {
		return serviceConn{}, err
	}
	var errs []error
	first := d.preferred(ctx)
	for n := range d.proxies {
		i, timeout := (first+n)%len(d.proxies), d.timeout
		if n < len(d.proxies)-1 {
			timeout = min(d.timeout, proxyTimeout)
		}
		dialing, cancel := context.WithTimeout(ctx, timeout)
		c, err := d.send(dialing, d.proxies[i], frame)
		cancel()
		if err == nil {
			d.last.Store(int64(i))
			return c, nil
		}
		errs = append(errs, err)
	}
	return serviceConn{}, fmt.Errorf("no proxy is reachable: %w", errors.Join(errs...))
}

// pipe relays one connection. A read of the standard input cannot be interrupted, so its goroutine may last until the process ends.
func (d *serviceDialer) pipe(ctx context.Context, in io.Reader, out io.Writer) error {
	remote, err := d.open(ctx)
	if err != nil {
		return err
	}
	c := remote.socket
	defer c.Close()
	defer context.AfterFunc(ctx, func() { relay.Reset(c) })()
	unsent := make(chan error, 1)
	go func() {
		if _, err := io.Copy(remote.stream, in); err != nil {
			unsent <- err
			relay.Reset(c) // the target must not take a part of the input for the whole
			return
		}
		_ = c.CloseWrite() // a broken connection also fails the read below
	}()
	n, err := io.Copy(out, struct{ io.Reader }{remote.stream}) // without splice, whose errors blame the output for a reset
	select {
	case err = <-unsent:
	default:
	}
	if ctx.Err() != nil {
		return fmt.Errorf("service %s: %w", d.service, context.Cause(ctx))
	}
	if n == 0 {
		err = errors.Join(errNoAnswer, err)
	}
	if err != nil {
		return fmt.Errorf("service %s: %w", d.service, err)
	}
	return nil
}

// dialListen prints the local address and serves it until ctx ends.
func dialListen(ctx context.Context, a *app.App, d *serviceDialer, address string) error {
	log := hclog.New(&hclog.LoggerOptions{Name: "zeroctl", Output: a.Streams.Err}).With("service", d.service)
	ln, err := listenLocally(ctx, a, address, log, "everybody who reaches this address can use the service without a token")
	if err != nil {
		return err
	}
	defer ln.Close()
	d.serve(ctx, ln, log)
	return nil
}

func (d *serviceDialer) serve(ctx context.Context, ln *net.TCPListener, log hclog.Logger) {
	var relays sync.WaitGroup
	defer relays.Wait()
	defer context.AfterFunc(ctx, func() { ln.Close() })()
	slots := make(chan struct{}, maxDialed)
	admit := func(local *net.TCPConn) {
		slots <- struct{}{}
		relays.Go(func() {
			defer func() { <-slots }()
			if err := d.forward(ctx, local); err != nil && ctx.Err() == nil {
				log.Warn("connection failed", "error", err)
			}
		})
	}
	wait.Accept(ctx, wait.Backoff{Min: time.Second, Max: time.Second}, ln.AcceptTCP, admit, func(err error, _ bool) {
		log.Warn("cannot accept a connection", "error", err)
	})
}

// forward relays a local connection. It returns an error only if the service never answered. The local program
// sees any later failure as a reset.
func (d *serviceDialer) forward(ctx context.Context, local *net.TCPConn) error {
	remote, err := d.open(ctx)
	if err != nil {
		relay.Reset(local)
		return err
	}
	var received atomic.Int64
	options := relay.Options{HalfClose: dialHalfClose, Down: relay.Flow{Bytes: &received}}
	if d.identity.Load() != nil {
		err = relay.JoinSecure(ctx, local, remote.stream, options)
	} else {
		err = relay.Join(ctx, local, remote.socket, options)
	}
	if received.Load() == 0 {
		return fmt.Errorf("proxy %s: %w", remote.socket.RemoteAddr(), errors.Join(errNoAnswer, err))
	}
	return nil
}
