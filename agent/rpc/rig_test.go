package rpc

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"maps"
	"net/http"
	"strconv"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/transport/api"
)

// rig is a port whose work is only noted. Its client is plain HTTP/2 with messages written as bytes, so no test relies
// on the generated code.
type rig struct {
	*testing.T
	address string
	stop    func()
	tls     *tls.Config // of the client
	token   string      // of the client

	mu     sync.Mutex
	health Health
	fail   error
	asked  []any
	events []string
}

func start(t *testing.T, access Access) *rig {
	r := &rig{T: t}
	access.Address = "127.0.0.1:0"
	ctx, cancel := context.WithCancel(t.Context())
	s, err := Listen(ctx, Config{
		Access: access, Clones: clones{r}, Binlogs: binlogs{r}, Logger: hclog.NewNullLogger(), Registry: prometheus.NewRegistry(),
		Record: func(e api.Event) {
			r.locked(func() { r.events = append(r.events, e.Name+" "+e.Request+" "+e.Outcome) })
		},
		Health: func(context.Context) (h Health) { r.locked(func() { h = r.health }); return h },
	})
	ok(t, err)
	ended := make(chan error)
	go func() { ended <- s.Serve(ctx) }()
	r.address, r.stop = s.Addr().String(), sync.OnceFunc(func() { cancel(); ok(t, <-ended) })
	t.Cleanup(r.stop)
	return r
}

func (r *rig) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) note(args ...any) (err error) {
	r.locked(func() { r.asked, err = append(r.asked, args...), r.fail })
	return err
}

// noted returns and forgets the arguments of the work that was asked for.
func (r *rig) noted() (args []any) {
	r.locked(func() { args, r.asked = r.asked, nil })
	return args
}

type (
	clones  struct{ *rig }
	binlogs struct{ *rig }
)

func (c clones) Start(_ context.Context, req clone.Request) (clone.Status, error) {
	return c.Status(), c.note(req)
}
func (c clones) Wait(_ context.Context, id string) (clone.Status, error) {
	return c.Status(), c.note("wait for " + id)
}
func (c clones) Cancel(id string) error { return c.note("cancel " + id) }
func (c clones) Status() clone.Status   { return clone.Status{ID: "c1", Error: "not UTF-8: \xff"} }

func (b binlogs) Backup(_ context.Context, id string, to *store.Config) (backup.Job, error) {
	return backup.Job{}, b.note(id, to)
}
func (b binlogs) Flush(_ context.Context, purge bool) (backup.Job, error) {
	return backup.Job{}, b.note(purge)
}
func (b binlogs) Status() backup.Status { return backup.Status{} }

// send starts a call on a new connection.
func (r *rig) send(method, message string) (*http.Response, error) {
	client := &http.Transport{TLSClientConfig: r.tls.Clone(), Protocols: new(http.Protocols), DisableKeepAlives: true}
	client.Protocols.SetHTTP2(true)
	client.Protocols.SetUnencryptedHTTP2(true)
	scheme := "http://"
	if r.tls != nil {
		scheme = "https://"
	}
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	req, err := http.NewRequestWithContext(r.Context(), http.MethodPost, scheme+r.address+method, bytes.NewReader(frame))
	ok(r, err)
	req.Header.Set("Content-Type", "application/grpc")
	if r.token != "" {
		req.Header.Set("Authorization", "Bearer "+r.token)
	}
	return client.RoundTrip(req)
}

// receive reads one message, or nothing at the end of the call.
func (r *rig) receive(resp *http.Response) string {
	var head [5]byte
	_, err := io.ReadFull(resp.Body, head[:])
	if err == io.EOF {
		return ""
	}
	ok(r, err)
	message := make([]byte, binary.BigEndian.Uint32(head[1:]))
	_, err = io.ReadFull(resp.Body, message)
	ok(r, err)
	return string(message)
}

// call checks a call's code, and returns the answer with its metadata.
func (r *rig) call(want codes.Code, method, message string) (string, http.Header) {
	r.Helper()
	resp, err := r.send(method, message)
	ok(r, err)
	defer resp.Body.Close()
	answer := r.receive(resp) + r.receive(resp)
	maps.Copy(resp.Header, resp.Trailer)
	if got := resp.Header.Get("Grpc-Status"); got != strconv.Itoa(int(want)) {
		r.Errorf("%s %.40q: code %s (%s), want %v", method, message, got, resp.Header.Get("Grpc-Message"), want)
	}
	return answer, resp.Header
}

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
