package monitor

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	// maxMessage limits a message from the server, in bytes.
	maxMessage = 8 << 20
	// frameTimeout limits the transfer of one frame, including the server's work before an answer.
	frameTimeout = 30 * time.Second
)

// Config configures a Reporter. Set either Name and Servers, or Listener and From. Only TLS and Version are optional.
type Config struct {
	Name    string   // of the active proxy in Zabbix
	Servers []string // host:port of each node of one Zabbix server

	Listener net.Listener   // of the passive proxy; Run closes it
	From     []netip.Prefix // the sources that may use Listener

	Version     string      // of the server: "6.0", which is the default, or "7.0"; an active proxy only begins with it
	TLS         *tls.Config // from LoadTLS
	Prefix      string      // of the host names
	Keepers     Keepers
	Endpoints   []string      // the keepers to ask until a leader has listed the members
	Refresh     time.Duration // how often to fetch the configuration, and to repeat availability and registrations
	Dir         string
	BufferBytes int64
	Logger      hclog.Logger
}

// Reporter is a Zabbix proxy for zero's own items.
type Reporter struct {
	cfg       Config
	dial      func(ctx context.Context, server string) (net.Conn, error) // Config.dial, except in tests in simulated time
	limits    zabbix.Limits
	metrics   *metrics
	buffer    *buffer
	outbox    *outbox
	collector *collector
	dialect   dialect
	reload    chan struct{} // the server wants the active proxy to ask for its configuration
	polled    atomic.Bool   // a server has asked the passive proxy for data
	accepted  atomic.Bool   // a server has accepted a report since complain last looked

	delivering, configuring, saving condition
}

// New returns a Reporter. Only Run touches the disk and the network.
func New(cfg Config) *Reporter {
	r := &Reporter{
		cfg: cfg, dial: cfg.dial, metrics: newMetrics(), reload: make(chan struct{}, 1),
		dialect:     dialect{log: cfg.Logger, speaks: cmp.Or(cfg.Version, version60)},
		limits:      zabbix.Limits{MaxSize: maxMessage, Budget: zabbix.NewBudget(3 * maxMessage), Timeout: frameTimeout},
		delivering:  condition{log: cfg.Logger, bad: "cannot report to the Zabbix server; values wait in the buffer", good: "the Zabbix server accepts reports again"},
		configuring: condition{log: cfg.Logger, bad: "cannot take the configuration of the Zabbix server; the last items stay in use", good: "the Zabbix server's configuration arrives again"},
		saving:      condition{log: cfg.Logger, bad: "cannot save the list of items", good: "the list of items is saved again"},
	}
	r.buffer = newBuffer(filepath.Join(cfg.Dir, "values"), cfg.BufferBytes, r.metrics, cfg.Logger)
	r.outbox = newOutbox(r.buffer, cfg.Refresh)
	r.collector = newCollector(cfg, r.buffer, r.outbox, r.metrics)
	return r
}

// Run collects and reports until ctx ends. It logs faults of the disk, the keepers and the server, and continues. Call it once.
func (r *Reporter) Run(ctx context.Context) {
	r.buffer.load()
	if saved, err := loadPlan(r.cfg.Dir); err != nil {
		r.cfg.Logger.Warn("cannot read the saved items; collection starts with the server's next configuration", "error", err)
	} else {
		r.collector.follow(saved)
		if len(saved) > 0 {
			r.dialect.configured(0)
		}
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { r.collector.run(ctx) })
	running.Go(func() { r.complain(ctx) })
	if r.cfg.Listener != nil {
		r.runPassive(ctx)
	} else {
		r.runActive(ctx)
	}
}

// takeAnswer handles the server's answer to a report.
func (r *Reporter) takeAnswer(report, answer *zabbix.Message) error {
	r.dialect.answered(answer)
	if answer.Response != zabbix.Success {
		return refusal{answer}
	}
	r.outbox.acknowledge(report, time.Now())
	r.accepted.Store(true)
	r.metrics.contact.SetToCurrentTime()
	for _, task := range answer.Tasks {
		switch task.Type {
		case zabbix.TaskCheckNow:
			r.collector.checkNow(task.ItemID)
		case zabbix.TaskCommand:
			r.outbox.refuse(task, zabbix.TaskResult, "zeroproxy runs no remote commands.")
		case zabbix.TaskData:
			if task.DataType == zabbix.ReloadConfig {
				select {
				case r.reload <- struct{}{}:
				default: // a reload is already due
				}
				continue
			}
			r.outbox.refuse(task, zabbix.TaskDataResult, `zeroproxy runs no tests and no diagnostics. Use "Execute now".`)
		}
	}
	return nil
}

// exchange sends a report and reads the server's answer.
func (r *Reporter) exchange(conn net.Conn, report *zabbix.Message) (answer *zabbix.Message, err error) {
	report.Version = r.dialect.version()
	err = r.converse(conn, report, func(m *zabbix.Message) error {
		answer = m
		return nil
	})
	return answer, err
}

// refusal is an answer that acknowledges nothing.
type refusal struct{ answer *zabbix.Message }

func (r refusal) Error() string {
	switch {
	case r.answer.Info != "":
		return fmt.Sprintf("refused: %.200s", r.answer.Info)
	case r.answer.Upload == zabbix.UploadDisabled:
		return "refused: the server's history cache is full"
	}
	return "refused without a reason: see the server's log, and check that its version is 6.0 or 7.0"
}
