package e2e

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

// R52: the primary is lost for good at each step of its return during lag, and the failover brings every acknowledged row.
func TestPrimaryLostDuringItsReturn(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	t.Parallel()
	ctx := limit(t, 10*time.Minute)
	r := &primaryReturn{T: t, ctx: ctx, s: newScene(t, ctx, stage.Config{Proxies: 1, Switch: stage.Unattended})}
	r.must(r.s.Servers[0].Exec(ctx, "CREATE DATABASE late", "CREATE TABLE late.t (id INT PRIMARY KEY, n INT)", "INSERT INTO late.t VALUES (0, 0)"))
	for _, steps := range [][]func(){
		{r.crash, r.mayStart},
		{r.crash, r.mayStart, r.start},
		{r.crash, r.mayStart, r.start, r.rolledBack, r.write},
		{r.pause},
		{r.pause, r.resume, r.rolledBack, r.write},
	} {
		r.beginLag()
		r.write()
		for _, step := range steps {
			step()
		}
		r.lose()
	}
}

type primaryReturn struct {
	*testing.T
	ctx           context.Context
	s             *scene
	primary, rows int
	failover      string
}

func (r *primaryReturn) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// slowReplicas sets an otherwise unused variable, which the statements of beginLag read.
func (r *primaryReturn) slowReplicas(slow bool) {
	for i, server := range r.s.Servers {
		if i != r.primary {
			r.must(server.Exec(r.ctx, "SET GLOBAL delayed_queue_size = "+map[bool]string{true: "1", false: "DEFAULT"}[slow]))
		}
	}
}

// beginLag logs a transaction that takes the replicas minutes. It computes a little, because an applier that only sleeps counts as stuck.
func (r *primaryReturn) beginLag() {
	r.slowReplicas(true)
	step := "UPDATE late.t SET n = n + 1 + IF(@@global.delayed_queue_size = 1, 0 * SLEEP(0.5) * BENCHMARK(20000, SHA2(n, 512)), 0) WHERE id = 0;"
	batch := "SET SESSION binlog_format = STATEMENT;BEGIN;" + strings.Repeat(step, 300) + "COMMIT;SET SESSION binlog_format = ROW"
	r.must(r.s.Servers[r.primary].Exec(r.ctx, strings.Split(batch, ";")...))
}

func (r *primaryReturn) write() {
	r.rows++
	ctx, cancel := context.WithTimeout(r.ctx, settled)
	defer cancel()
	r.must(r.s.Servers[r.primary].Exec(ctx, fmt.Sprintf("INSERT INTO late.t VALUES (%d, 0)", r.rows)))
}

func (r *primaryReturn) crash() { r.must(r.s.Servers[r.primary].Kill()); r.awaitFailover() }
func (r *primaryReturn) start() { r.must(r.s.StartServer(r.ctx, r.primary)) }
func (r *primaryReturn) resume() {
	r.must(r.s.Servers[r.primary].Resume())
	r.must(r.s.Agents[r.primary].Resume())
}

// pause stops the agent, and the server once its guard has made it read-only.
func (r *primaryReturn) pause() {
	r.must(r.s.Agents[r.primary].Pause(r.ctx))
	r.awaitReadOnly("1")
	r.must(r.s.Servers[r.primary].Pause(r.ctx))
	r.awaitFailover()
}

func (r *primaryReturn) awaitReadOnly(want string) {
	eventually(r.T, r.ctx, settled, "read_only = "+want, func(ctx context.Context) error {
		if is, err := r.s.Servers[r.primary].Value(ctx, "SELECT @@read_only + 0"); is != want {
			return fmt.Errorf("it is %q: %v", is, err)
		}
		return nil
	})
}

func (r *primaryReturn) awaitFailover() {
	eventually(r.T, r.ctx, settled, "a failover that waits for a replica", func(context.Context) error {
		g := r.s.group(r.T, r.ctx)
		if g.Stamp.Step != api.StepCatchingUp {
			return fmt.Errorf("the stamp is %s", g.Stamp)
		}
		r.failover = g.OpenSwitch
		return nil
	})
}

func (r *primaryReturn) mayStart() {
	eventually(r.T, r.ctx, settled, "the early start", func(ctx context.Context) error { return r.s.Agents[r.primary].Probe(ctx, "/startz") })
}

func (r *primaryReturn) rolledBack() {
	if record := r.s.reaches(r.T, r.ctx, settled, r.failover, over); record.Code != api.PrimaryAlive {
		r.Fatalf("the failover is %s: %s", record.State, record.Error)
	}
	r.awaitReadOnly("0")
}

func (r *primaryReturn) lose() {
	if server := r.s.Servers[r.primary]; server.Running() {
		r.must(server.Kill())
	}
	r.slowReplicas(false)
	next, err := r.s.AwaitSuccessor(r.ctx, r.primary)
	r.must(err)
	has, err := r.s.Servers[next].Value(r.ctx, "SELECT COUNT(*) FROM late.t WHERE id > 0")
	if has != strconv.Itoa(r.rows) {
		r.Fatalf("the new primary has %s of %d acknowledged rows: %v", has, r.rows, err)
	}
	r.must(r.s.Agents[r.primary].Resume())
	r.primary, err = r.s.Rejoin(r.ctx)
	r.must(err)
}
