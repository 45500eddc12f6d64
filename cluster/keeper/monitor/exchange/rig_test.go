package exchange

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	patience = 30 * time.Second
	token    = "0123456789abcdef0123456789abcdef"
	captured = 1795264747 // the clock of the captured tasks
)

var (
	loopback  = []string{"127.0.0.0/8"}
	errCutOff = errors.New("cut off")
)

// follower is a Cluster on a real state machine. A test can make it lag, or cut it off.
type follower struct {
	mu      sync.Mutex
	machine *fsm.Machine
	stale   atomic.Pointer[fsm.State]
	cutOff  atomic.Bool
	reads   atomic.Int64
}

func (f *follower) apply(c fsm.Command) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.applyLocked(c)
}

func (f *follower) applyLocked(c fsm.Command) error {
	entry, err := fsm.Encode(fsm.Header{Time: captured * int64(time.Second)}, c)
	if err == nil {
		_, err = feature.Refused(f.machine.Apply(f.machine.State().Index()+1, 1, entry))
	}
	return err
}

// lag hides later commands until the next call of Fresh.
func (f *follower) lag() { f.stale.Store(f.machine.State()) }

func (f *follower) State() *fsm.State {
	if state := f.stale.Load(); state != nil {
		return state
	}
	return f.machine.State()
}

func (f *follower) Fresh(context.Context) (*fsm.State, error) {
	f.reads.Add(1)
	if f.cutOff.Load() {
		return nil, errCutOff
	}
	f.stale.Store(nil)
	return f.State(), nil
}

func (f *follower) Report(_ context.Context, r fsm.MonitorReport) (int, error) {
	if r.Len() == 0 {
		return 0, nil
	}
	if f.cutOff.Load() {
		return 0, errCutOff
	}
	_, dropped := f.machine.State().Sift(r)
	return dropped, f.apply(&fsm.RecordMonitorReport{Report: r})
}

func (f *follower) Claim(_ context.Context, proxy string, ids []uint64) ([]*fsm.MonitorTask, error) {
	if f.cutOff.Load() {
		return nil, errCutOff
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	pending := f.machine.State().PendingMonitorTasks(proxy)
	err := f.applyLocked(&fsm.ClaimMonitorTasks{Proxy: proxy, IDs: ids})
	return slices.DeleteFunc(pending, func(t *fsm.MonitorTask) bool { return f.machine.State().MonitorTask(t.ID).State != fsm.MonitorTaskSent }), err
}

// disk is a real history that a test can fill.
type disk struct {
	*history.Store
	full atomic.Bool
}

func (d *disk) Append(ctx context.Context, values []api.HistoryValue) error {
	if d.full.Load() {
		return history.ErrFull
	}
	return d.Store.Append(ctx, values)
}

func (d *disk) Accepting() error {
	if d.full.Load() {
		return history.ErrFull
	}
	return d.Store.Accepting()
}

// rig is a serving Server with the proxies and hosts of the captured exchanges.
type rig struct {
	*Server
	t       *testing.T
	cluster *follower
	disk    *disk
	address string
	running sync.WaitGroup
	logMu   sync.Mutex
	log     bytes.Buffer
}

func newRig(t *testing.T, cfg Config) *rig {
	r := newEmptyRig(t, cfg)
	r.put(fsm.PutMonitor{
		Proxies: []fsm.MonitorProxy{{Name: "zero-proxy", Allow: loopback, Commands: true}, {Name: "zero-locked", Allow: []string{"192.0.2.0/24"}}},
		Hosts: []fsm.MonitorHost{
			{ID: 10600, Name: "zero-host-1", Proxy: "zero-proxy", InterfaceID: 201, Address: "127.0.0.1:20150"},
			{Name: "zero-direct", Allow: loopback},
		},
		Items: []fsm.MonitorItem{
			{ID: 990001, Host: "zero-host-1", Key: "agent.ping", ValueType: fsm.ValueUnsigned, DelayS: 1},
			{ID: 990002, Host: "zero-host-1", Key: "system.cpu.load[all,avg1]", DelayS: 2},
			{ID: 990003, Host: "zero-host-1", Key: "trap.one", Type: fsm.ItemTrapper, ValueType: fsm.ValueText},
			{ID: 1, Host: "zero-direct", Key: "trap.x", Type: fsm.ItemTrapper, ValueType: fsm.ValueUnsigned},
			{ID: 2, Host: "zero-direct", Key: "agent.ping", Type: fsm.ItemActive, DelayS: 1},
		},
	})
	return r
}

func newEmptyRig(t *testing.T, cfg Config) *rig {
	r := &rig{t: t, cluster: &follower{machine: fsm.New()}}
	must(t, r.cluster.apply(&fsm.RaiseFeatureLevel{Level: fsm.MonitorLevel}))
	cfg.Log = hclog.New(&hclog.LoggerOptions{Output: &r.log, Mutex: &r.logMu, Level: hclog.Trace})
	r.disk = &disk{Store: history.New(history.Config{
		Dir: t.TempDir(), KeepFree: 1, Log: cfg.Log, Self: func() string { return "k" },
		Members: func() []api.Member { return []api.Member{{ID: "k", Name: "k", Voter: true}} },
	})}
	cfg.Cluster, cfg.History = r.cluster, r.disk
	var err error
	r.Server, err = New(cfg)
	must(t, err)
	l := listen(t)
	r.address, r.tick = l.Addr().String(), 20*time.Millisecond
	t.Cleanup(func() {
		r.running.Wait()
		for _, l := range []*lane{r.proxies, r.others} {
			held := []int{l.limits.Budget.Used(), len(l.processors), int(l.records.used.Load()), int(l.answers.used.Load()), l.connections.open}
			if !slices.Equal(held, make([]int, len(held))) {
				t.Errorf("a lane still holds bytes, processors, records, answers or connections: %v", held)
			}
		}
	})
	r.running.Go(func() { r.disk.Run(t.Context()) })
	r.running.Go(func() { r.Serve(t.Context(), l) })
	await(t, "an open history", func() bool {
		return r.disk.Append(t.Context(), []api.HistoryValue{{Item: 999}}) == nil && r.disk.Accepting() == nil
	})
	return r
}

func (r *rig) put(c fsm.PutMonitor) {
	r.t.Helper()
	c.Replace = true
	must(r.t, r.cluster.apply(&c))
}

func init() {
	dialProxy = func(ctx context.Context, p *fsm.MonitorProxy) (net.Conn, error) { return simnet.Dial(ctx, p.Address) }
}

// halfCloser is a connection over TCP or in memory.
type halfCloser interface {
	net.Conn
	CloseWrite() error
}

func (r *rig) connect() halfCloser {
	conn, err := simnet.Dial(r.t.Context(), r.address)
	must(r.t, err)
	r.t.Cleanup(func() { conn.Close() })
	return conn.(halfCloser)
}

// send returns the answer to a frame. The answer is empty if the server closes the connection.
func (r *rig) send(frame []byte) *zabbix.Frame {
	conn := r.connect()
	defer conn.Close()
	_, _ = conn.Write(frame) // the server may close early
	_ = conn.CloseWrite()
	return receive(r.t, conn)
}

func receive(t *testing.T, conn net.Conn) *zabbix.Frame {
	f, err := zabbix.Limits{Timeout: patience}.Receive(conn)
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		t.Error("the server neither answered nor closed")
	}
	if err != nil {
		return new(zabbix.Frame)
	}
	return f
}

func (r *rig) ask(body string) string {
	return string(r.send(zabbix.Encode(zabbix.Plain, []byte(body))).Body)
}

// data sends members as the data of zero-proxy.
func (r *rig) data(members ...string) string {
	return r.ask(`{` + strings.Join(append(members, `"request":"proxy data","host":"zero-proxy","session":"`+token+`","version":"6.0.14"}`), ","))
}

func (r *rig) config() string {
	return r.ask(`{"request":"proxy config","host":"zero-proxy","version":"6.0.14"}`)
}

// values joins an item's stored values. An exclamation mark starts an error.
func (r *rig) values(item uint64) string {
	answer, err := r.disk.Read(r.t.Context(), api.HistoryReadRequest{Item: item})
	must(r.t, err)
	var texts []string
	for _, v := range answer.Values {
		if v.Unsupported {
			v.Value = "!" + v.Value
		}
		texts = append(texts, v.Value)
	}
	return strings.Join(texts, "|")
}

// metric returns the series of zero_zabbix_NAME with these label values, in the order of the labels' names.
func (r *rig) metric(name string, labels ...string) int {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(r.Server)
	families, err := registry.Gather()
	must(r.t, err)
	for _, family := range families {
		for _, m := range family.Metric {
			var values []string
			for _, label := range m.Label {
				values = append(values, label.GetValue())
			}
			if family.GetName() == "zero_zabbix_"+name && slices.Equal(values, labels) {
				return int(m.GetCounter().GetValue() + m.GetGauge().GetValue())
			}
		}
	}
	return -1
}

func (r *rig) contact(name string) api.MonitorContact {
	known, unknown := r.Contacts()
	for _, c := range append(known, unknown...) {
		if c.Name == name {
			return c
		}
	}
	return api.MonitorContact{}
}

func (r *rig) logged() string {
	r.logMu.Lock()
	defer r.logMu.Unlock()
	return r.log.String()
}

func listen(t *testing.T) net.Listener {
	l, err := simnet.Listen("127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s is missing in: %s", part, text)
		}
	}
}

func lacks(t *testing.T, text, part string) {
	t.Helper()
	if strings.Contains(text, part) {
		t.Errorf("%s is in: %s", part, text)
	}
}

var await = testkit.Patience(patience).Eventually
