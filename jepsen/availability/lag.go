package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// A replica needs batchLength for the batch, which is one transaction.
	batchLength, batchStep = 5 * time.Minute, 500 * time.Millisecond
	// shownLag is the lag that the keepers must know of both replicas before the trouble strikes.
	shownLag = 5 * time.Second
)

// batch is logged as statements, which are slow on a server where nobody holds the lock "hurry". So the lag outlasts a replica's restart,
// costs little processor time, and can be ended at once. Each step computes a little, because an applier that only sleeps counts as stuck.
// A restore's private server takes no connections, and does not sleep. The row with the id mark shows who has applied the batch.
func batch(mark int64) string {
	step := fmt.Sprintf("UPDATE bulk SET n = n + 1 + IF(IS_FREE_LOCK('hurry') AND NOT @@skip_networking, 0 * SLEEP(%g) * BENCHMARK(10000, SHA2(pad, 512)), 0) WHERE id = 0;\n", batchStep.Seconds())
	return "USE shop; DO GET_LOCK('hurry', 10); SET SESSION binlog_format = STATEMENT; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; BEGIN;\n" +
		strings.Repeat(step, int(batchLength/batchStep)) + fmt.Sprintf("INSERT INTO writes (id) VALUES (%d); COMMIT", mark)
}

func (k *strike) beginLag(ctx context.Context) (ending, error) {
	ctx, cancel := context.WithTimeout(ctx, k.patience)
	defer cancel()
	mark := -time.Now().UnixMicro()
	if err := k.do(ctx, k.at.primary, k.sqlScript(batch(mark))); err != nil || !k.zero {
		return nil, err
	}
	end := func(ctx context.Context) error { return k.endLag(ctx, mark) }
	return end, testkit.Poll(ctx, lookEvery, func(context.Context) error {
		var now status
		if err := k.ask(ctx, "status", &now); err != nil {
			return err
		}
		prompt := func(m api.GroupMember) bool {
			return k.hostAt(m.Address) != k.at.primary && (m.LagMS == nil || *m.LagMS < shownLag.Milliseconds())
		}
		if len(now.Groups) != 1 || slices.ContainsFunc(now.Groups[0].Datasources, prompt) {
			return fmt.Errorf("zeroctl status does not show both replicas %v behind", shownLag)
		}
		return nil
	})
}

// endLag lets the replicas catch up only after writes have resumed, so that a fleet which waits for an applier pays for that.
func (k *strike) endLag(ctx context.Context, mark int64) error {
	for began, since := time.Now(), time.Now(); time.Since(since) < steadyFor; {
		if time.Since(began) > k.patience {
			k.cost.Calls++
			k.cost.note("writes had not resumed after %v, so a person ended the lag", k.patience)
			break
		}
		if err := sleep(ctx, lookEvery); err != nil {
			return err
		}
		if !k.app.content() {
			since = time.Now()
		}
	}
	_, now, complaint := k.look(ctx)
	for _, reason := range reasons(now, complaint) {
		k.cost.note("at the lag's end: %s", reason)
	}
	ctx, cancel := context.WithTimeout(ctx, k.patience)
	defer cancel()
	err := each(k.at.replicas, func(host string) error { return k.hurry(ctx, host, mark) })
	if err != nil {
		k.cost.note("the lag did not end: %v", err) // awaitHealthOf calls a person
	}
	return nil
}

// hurry holds the batch's lock on a server, a second at a time, until that server has applied the batch.
func (k *strike) hurry(ctx context.Context, host string, mark int64) error {
	return testkit.Poll(ctx, 100*time.Millisecond, func(context.Context) error {
		if err := k.execOn(ctx, host, "DO GET_LOCK('hurry', 0), SLEEP(1)"); err != nil {
			return err
		}
		has, err := k.idsOn(ctx, host, fmt.Sprint("id = ", mark))
		if err == nil && !has[mark] {
			return errors.New(host + " has not applied the batch")
		}
		return err
	})
}
