package node

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/relay"
)

// privateIdle is how long a visitor's own stream waits for the next request. A login takes several requests.
const privateIdle = 5 * time.Second

// connectionLogin matches the schemes that authenticate a connection instead of a request.
var connectionLogin = regexp.MustCompile(`(?i)^(NTLM|Negotiate|Nego2|Kerberos)\b`)

// webVisitor is a visitor's HTTP connection. Its requests run one at a time.
type webVisitor struct {
	socket          *ingress.Conn
	shared, private *http.Transport // private stands in for shared
}

type visitorKey struct{}

func withVisitor(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, visitorKey{}, &webVisitor{socket: c.(*ingress.Conn)})
}

func visitorOf(ctx context.Context) *webVisitor { return ctx.Value(visitorKey{}).(*webVisitor) }

// transport gives the visitor its own stream once a request logs the connection in.
// On a shared stream, the target would take the next visitor for the same user.
func (v *webVisitor) transport(shared *http.Transport, req *http.Request) *http.Transport {
	if v.shared != shared {
		if !slices.ContainsFunc(req.Header["Authorization"], connectionLogin.MatchString) {
			return shared
		}
		v.shared, v.private = shared, shared.Clone()
		v.private.IdleConnTimeout = privateIdle
	}
	return v.private
}

// upload is a request's body that notes its end.
type upload struct {
	io.ReadCloser
	ended atomic.Bool
}

func (u *upload) Read(b []byte) (int, error) {
	n, err := u.ReadCloser.Read(b)
	if err == io.EOF {
		u.ended.Store(true)
	}
	return n, err
}

// upgradable keeps the bytes that a visitor sends before the answer to its upgrade. The reverse proxy would drop them.
type upgradable struct{ http.ResponseWriter }

// Unwrap serves [http.ResponseController].
func (u upgradable) Unwrap() http.ResponseWriter { return u.ResponseWriter }

// Hijack returns a connection that starts with the bytes in the server's buffer.
// The visitor sees a reset unless the target's FIN has passed.
func (u upgradable) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffer, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	relay.Unfinished(conn.(*ingress.Conn))
	early := io.LimitReader(buffer, int64(buffer.Reader.Buffered()))
	return upgraded{conn, io.MultiReader(early, conn)}, buffer, nil
}

type upgraded struct {
	net.Conn
	in io.Reader
}

func (u upgraded) Read(b []byte) (int, error) { return u.in.Read(b) }

// CloseWrite passes the target's half-close on.
func (u upgraded) CloseWrite() error {
	socket := u.Conn.(*ingress.Conn)
	relay.Finished(socket)
	return socket.CloseWrite()
}
