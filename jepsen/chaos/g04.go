package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

func init() {
	register(&Scenario{
		Name: "G4", Title: "several sections at once, under partitions and kills", Invariants: "I1 I7 I3 I12 I14",
		Nodes: 3, AlsoNodes: []int{5}, Fabric: bridged,
		Play: func(ctx context.Context, r *Run) error {
			all := append(partitions(), killed("leader killed", theLeader), killed("all killed", everybody))
			w, err := r.startWorkload(ctx, txnClients, txnPause, new(transactions).step)
			if err != nil {
				return err
			}
			defer w.stop()
			if err := r.disturb(ctx, all, pace{on: time.Second, off: 200 * time.Millisecond}); err != nil {
				return err
			}
			return r.healAndCheck(ctx, w)
		},
		Judge: func(_ context.Context, r *Run) { r.take("I1", check.Transactions(r.History.Ops(), r.log, checkTime)) },
	})
}

const (
	txnClients = 8
	txnPause   = 40 * time.Millisecond
	txnPerID   = 100 // steps on one id, of at most two operations each
)

// transactions is a workload of lists that grow together. A client reads all sections of an id, then appends to some if none has changed.
type transactions struct{ steps atomic.Uint64 }

func (l *transactions) step(ctx context.Context, c *client) {
	n := l.steps.Add(1)
	id, element := fmt.Sprintf("txn-%06d", n/txnPerID), fmt.Sprintf("e%d", n)
	cells, ok := c.readTogether(ctx, id)
	if !ok {
		return
	}
	seen := map[string]check.TxnCell{}
	for _, cell := range cells {
		seen[cell.Section] = cell
	}
	blind := c.rand.IntN(5) == 0
	var changes []check.TxnChange
	for _, section := range check.TxnSections {
		change := check.TxnChange{Do: api.DoPut, Section: section, Value: strings.TrimPrefix(seen[section].Value+" "+element, " ")}
		switch draw := c.rand.IntN(8); {
		case blind: // unconditional: the lists start again
			change.Value = element
		case draw == 0:
			change.Do, change.Value = api.DoDelete, ""
		case draw < 3:
			change.Do, change.Value = api.DoCheck, ""
		}
		if !blind {
			version := seen[section].Version
			change.Version = &version
		}
		changes = append(changes, change)
	}
	c.changeTogether(ctx, id, changes)
}

// readTogether reads all sections of an id, linearizably.
func (c *client) readTogether(ctx context.Context, id string) ([]check.TxnCell, bool) {
	op := check.Op{Kind: check.TxnRead, Key: id}
	var answer api.SectionListAnswer
	op, err := c.together(ctx, op, api.SectionList, api.SectionListRequest{Prefix: []byte(id), Data: true}, &answer)
	cells := []check.TxnCell{}
	for _, s := range answer.Sections {
		cells = append(cells, check.TxnCell{Section: string(s.Section), Value: string(s.Data), Version: s.Version})
	}
	op.GotValue = c.text(cells)
	return cells, c.record(op, err).Outcome == check.OK
}

// changeTogether changes sections of an id, all or none. It is never sent again.
func (c *client) changeTogether(ctx context.Context, id string, changes []check.TxnChange) {
	op := check.Op{Kind: check.Txn, Key: id, Value: c.text(changes)}
	request := api.SectionUpdateRequest{}
	for _, change := range changes {
		request.Changes = append(request.Changes, api.SectionChange{
			Do: change.Do, ID: []byte(id), Section: []byte(change.Section), Data: []byte(change.Value), Version: change.Version,
		})
	}
	var answer api.SectionUpdateAnswer
	op, err := c.together(ctx, op, api.SectionUpdate, request, &answer)
	if err == nil {
		op.GotValue = c.text(answer.Versions)
	}
	if c.record(op, err).Outcome == check.Unknown {
		c.renew()
	}
}

// together sends a request and records its times. A transaction gets a sequence number in the session.
func (c *client) together(ctx context.Context, op check.Op, name string, request, answer any) (check.Op, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return op, err
	}
	var meta wire.Meta
	if op.Kind == check.Txn {
		meta = c.stamp()
		op.Session, op.Seq = c.inLog(), c.seq
	}
	ctx, cancel := context.WithTimeout(ctx, opTimeout)
	defer cancel()
	op.Call = c.run.Timeline.Since()
	resp, err := c.conn.Call(ctx, name, meta, body)
	op.Return = c.run.Timeline.Since()
	if err == nil {
		if bad := json.Unmarshal(resp.Data, answer); bad != nil {
			c.run.Violation("%s was answered with %q: %v", op, resp.Data, bad)
		}
	}
	return op, err
}

// text encodes a value for the history.
func (c *client) text(v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		c.run.Violation("cannot record %v: %v", v, err)
	}
	return string(data)
}
