package history

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const callTimeout = 3 * time.Second

// group calls the voters' replicas, including this keeper's.
type group struct {
	cfg   *Config
	local wire.Handlers

	mu     sync.Mutex // orders new calls and close
	closed bool
	calls  sync.WaitGroup
}

func (g *group) to(m api.Member) rpc.Sender {
	if m.ID != g.cfg.Self() {
		return rpc.To(g.cfg.CallAt, m.Address)
	}
	return func(ctx context.Context, name string, _ wire.Meta, body []byte) (*wire.Response, error) {
		return g.local.Serve(ctx, &wire.Request{Name: name, Body: body})
	}
}

// start runs call in the background, unless the group is closed.
func (g *group) start(call func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed {
		g.calls.Go(call)
	}
	return !g.closed
}

func (g *group) close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.calls.Wait()
}

type reply[A any] struct {
	from   api.Member
	answer A
	err    error
}

// replies has one entry for each voter.
type replies[A any] []reply[A]

func (rs replies[A]) majority() int { return len(rs)/2 + 1 }

func (rs replies[A]) answers() (answers []A) {
	for _, r := range rs {
		if r.err == nil {
			answers = append(answers, r.answer)
		}
	}
	return answers
}

func (rs replies[A]) quorate() bool { return len(rs.answers()) >= rs.majority() }

// failure explains why the replies are not enough.
func (rs replies[A]) failure() error {
	var causes []string
	reached, broken := 0, 0
	for _, r := range rs {
		code, text := api.CodeOf(r.err)
		if code == api.OK {
			reached++
			continue
		}
		if code == api.StoreOperation {
			broken++
		}
		causes = append(causes, r.from.Name+": "+text)
	}
	kind := ErrNoMajority
	switch {
	case len(rs) == 0:
		causes = append(causes, "this keeper knows no voters yet")
	case rs.quorate():
		causes = append(causes, "another keeper has not caught up")
	case reached+broken >= rs.majority():
		kind = ErrFull
	}
	return fmt.Errorf("%w: %s", kind, strings.Join(causes, "; "))
}

// completeness is embedded in the answer to a read. It says whether the file has copied all that was acknowledged before its creation.
type completeness struct {
	Complete bool `json:"complete"`
}

func (w completeness) complete() bool { return w.Complete }

// covering reports whether the answers together hold everything that was acknowledged.
// An incomplete file does not count towards the majority, because it may replace a file that acknowledged values.
func covering[A interface{ complete() bool }](rs replies[A]) bool {
	answers := rs.answers()
	if len(answers) == len(rs) {
		return len(rs) > 0
	}
	return len(slices.DeleteFunc(answers, func(a A) bool { return !a.complete() })) >= rs.majority()
}

// gather calls all voters at once. It returns when the replies are enough, when all have come, or after timeout.
// The remaining calls continue until ctx or the timeout ends.
func gather[A any](ctx context.Context, g *group, timeout time.Duration, enough func(replies[A]) bool, call func(context.Context, api.Member) (A, error)) replies[A] {
	var rs replies[A]
	for _, m := range g.cfg.Members() {
		if m.Voter {
			rs = append(rs, reply[A]{from: m, err: context.DeadlineExceeded})
		}
	}
	arrived, done := slices.Clone(rs), make(chan int, len(rs))
	for i := range arrived {
		r := &arrived[i]
		started := g.start(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			r.answer, r.err = call(ctx, r.from)
			done <- i
		})
		if !started {
			r.err = errClosed
			done <- i
		}
	}
	waiting, cancel := context.WithTimeout(ctx, timeout) // a call on a hanging local disk ignores its deadline
	defer cancel()
	for n := 0; n < len(rs) && !enough(rs); n++ {
		select {
		case i := <-done:
			rs[i] = arrived[i]
		case <-waiting.Done():
			return rs
		}
	}
	return rs
}

// ask gathers the answers to a JSON request, and cancels the calls that it did not need.
func ask[A any](ctx context.Context, g *group, timeout time.Duration, name string, body any, enough func(replies[A]) bool) replies[A] {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return gather(ctx, g, timeout, enough, func(ctx context.Context, m api.Member) (answer A, err error) {
		err = rpc.Call(ctx, g.to(m), name, nil, body, &answer)
		return answer, err
	})
}
