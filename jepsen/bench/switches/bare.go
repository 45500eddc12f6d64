package switches

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

const barePassword = "bare-password"

// bare is the floor of a planned switch: the servers' statements, and the log entries and files that R6 and R16 demand,
// under the same load. It has no agent, proxy, order, heartbeat or check. A lock holds the writers.
type bare struct {
	fleet   *fleet.Fleet
	keepers *transport.Client
	session *transport.Session
	servers []*fleet.Maria
	admins  []*sql.Conn // one for each server
	clients []*sql.DB   // one for each server
	last    int64       // the number of the last write
	pauses  []float64

	gate    sync.RWMutex
	primary int // changes under gate
}

func startBare(ctx context.Context, binDir string) (*bare, error) {
	f, err := fleet.New(fleet.Options{BinDir: binDir})
	if err != nil {
		return nil, err
	}
	b := &bare{fleet: f}
	if err := b.set(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("bare switch: %w", err), b.close())
	}
	return b, nil
}

func (b *bare) set(ctx context.Context) (err error) {
	if _, err = b.fleet.StartKeepers(ctx, 3); err != nil {
		return err
	}
	hello := api.HelloRequest{Role: api.RoleOperator, ID: "bare"}
	if b.keepers, err = b.fleet.NewClient(transport.ClientConfig{Hello: hello}); err != nil {
		return err
	}
	b.session = b.keepers.NewSession()
	if b.servers, err = b.fleet.StartMarias(ctx, "db", 3); err != nil {
		return err
	}
	_, account := b.fleet.Accounts(barePassword)
	if err := b.fleet.Replicate(ctx, b.servers[0], account, b.servers[1:]...); err != nil {
		return err
	}
	for _, server := range b.servers {
		admin, err := server.DB().Conn(ctx)
		if err != nil {
			return err
		}
		b.admins = append(b.admins, admin)
		client, err := sql.Open("mysql", fmt.Sprintf("app:%s@tcp(%s)/bare", barePassword, server.Addr()))
		if err != nil {
			return err
		}
		b.clients = append(b.clients, client)
	}
	if err := b.exec(ctx, 0, "CREATE DATABASE bare", "GRANT ALL ON bare.* TO app@'%' IDENTIFIED BY "+testkit.Quote(barePassword)); err != nil {
		return err
	}
	return errors.Join(load.Prepare(ctx, b.clients[0]), b.entry(ctx))
}

func (b *bare) close() error {
	var errs []error
	for _, admin := range b.admins {
		errs = append(errs, admin.Close())
	}
	for _, client := range b.clients {
		errs = append(errs, client.Close())
	}
	if b.keepers != nil {
		errs = append(errs, b.keepers.Close())
	}
	return errors.Join(append(errs, b.fleet.Close())...)
}

// route admits one write to the primary.
func (b *bare) route() (*sql.DB, func()) {
	b.gate.RLock()
	return b.clients[b.primary], b.gate.RUnlock
}

func (b *bare) exec(ctx context.Context, server int, statements ...string) error {
	for _, statement := range statements {
		if _, err := b.admins[server].ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %s: %w", b.servers[server].Name(), statement, err)
		}
	}
	return nil
}

// entry commits one entry of the keepers' log.
func (b *bare) entry(ctx context.Context) error {
	body, err := json.Marshal(api.SectionRequest{ID: []byte("bare"), Section: []byte("step")})
	if err == nil {
		_, err = b.session.Do(ctx, api.SectionPut, nil, body)
	}
	return err
}

// remember stores a daemon's file.
func (b *bare) remember(name string) error {
	return durable.WriteJSON(filepath.Join(b.fleet.Dir(), name+".json"), time.Now())
}

// follow points a server without running replication at the primary.
func (b *bare) follow(ctx context.Context, server, primary int) error {
	_, account := b.fleet.Accounts(barePassword)
	return b.exec(ctx, server, fmt.Sprintf("CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d, MASTER_USER=%s, MASTER_PASSWORD=%s, MASTER_USE_GTID=slave_pos",
		b.servers[primary].Port(), testkit.Quote(account.User), testkit.Quote(account.Password)), "START SLAVE")
}

// block is some switches between the first two servers, under load.
func (b *bare) block(ctx context.Context, count int, say func(string, ...any)) error {
	l := load.Start(context.WithoutCancel(ctx), load.Config{
		DBs: b.clients[:1], Route: b.route, Connections: writers, Every: every, Timeout: limit, After: b.last,
	})
	defer func() { l.Stop(); b.last = l.Last() }()
	for range count {
		if err := wait(ctx, between); err != nil {
			return err
		}
		span := load.Span{From: time.Now()}
		if err := errors.Join(b.turn(ctx), wait(ctx, after)); err != nil {
			return fmt.Errorf("bare switch: %w", err)
		}
		span.To = time.Now()
		if failures := l.Failures(span); len(failures) > 0 {
			return fmt.Errorf("bare switch: a write failed: %w", failures[0].Err)
		}
		b.pauses = append(b.pauses, ms(l.Gap(span)))
		say("%-19s pause %6.1f ms", "bare switch", ms(l.Gap(span)))
	}
	return nil
}

// turn is one switch. The work before and after the hold costs the writers nothing.
func (b *bare) turn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	const third = 2
	from, to := b.primary, 1-b.primary
	if err := b.exec(ctx, to, "FLUSH LOCAL BINARY LOGS"); err != nil {
		return err
	}
	b.gate.Lock()
	b.primary = to
	open := sync.OnceFunc(b.gate.Unlock)
	defer open()
	if err := b.fence(ctx, from, to); err != nil {
		return err
	}
	stopped := make(chan error, 1)
	go func() { stopped <- b.exec(ctx, to, "STOP SLAVE") }()
	if err := b.entry(ctx); err != nil { // the commit point
		return errors.Join(err, <-stopped)
	}
	err := together(
		func() error {
			err := together(func() error { return b.remember("third") }, func() error { return b.exec(ctx, third, "STOP SLAVE") })
			return errors.Join(err, b.follow(ctx, third, to))
		},
		func() error {
			defer open()
			err := together(
				func() error { return b.remember("p1") },
				func() error { return b.remember("p2") },
				func() error {
					return errors.Join(b.remember("candidate"), <-stopped, b.exec(ctx, to, "SET GLOBAL rpl_semi_sync_master_enabled=1, GLOBAL read_only=0"))
				})
			return errors.Join(err, b.entry(ctx))
		})
	if err = errors.Join(err, wait(ctx, after/10)); err != nil {
		return err
	}
	return errors.Join(b.exec(ctx, to, "RESET SLAVE ALL"),
		b.exec(ctx, from, "SET GLOBAL rpl_semi_sync_master_enabled=0, GLOBAL rpl_semi_sync_slave_enabled=1", "SET GLOBAL gtid_slave_pos=@@gtid_current_pos"),
		b.follow(ctx, from, to))
}

// fence makes the old primary read-only, and waits until the candidate has all of its transactions.
func (b *bare) fence(ctx context.Context, from, to int) error {
	if err := errors.Join(b.entry(ctx), b.remember("primary"), b.exec(ctx, from, "SET GLOBAL read_only=1")); err != nil {
		return err
	}
	var position string
	if err := b.admins[from].QueryRowContext(ctx, "SELECT @@gtid_binlog_pos").Scan(&position); err != nil {
		return err
	}
	return b.exec(ctx, to, "DO MASTER_GTID_WAIT("+testkit.Quote(position)+")")
}

// together runs steps concurrently, and returns their errors.
func together(steps ...func() error) error {
	errs := make([]error, len(steps))
	var all sync.WaitGroup
	for i, step := range steps {
		all.Go(func() { errs[i] = step() })
	}
	all.Wait()
	return errors.Join(errs...)
}
