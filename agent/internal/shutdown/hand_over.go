package shutdown

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// handOverLook is the pause between two readings of the other process's file.
	handOverLook = 100 * time.Millisecond
	// answerWait is how long the agent, or the keepers, may be silent. It covers a restart or an election.
	answerWait = 5 * time.Second
	// answerLooks measures answerWait. A clock would also count the time in which this host stood still, and asked nobody.
	answerLooks = int(answerWait / handOverLook)
	// patientLooks also covers the 30 s for which DNS may give the old address of a keeper.
	patientLooks = answerLooks + int(30*time.Second/handOverLook)
)

// ErrNotHandedOver means that the wait for a hand-over ended without the keepers' verdict.
var ErrNotHandedOver = errors.New("the server's role was not handed over")

// request is stop-request.json, which exists while HandOver waits. The agent answers in stop-verdict.json.
type request struct {
	ID    string        `json:"id"`
	Boot  string        `json:"boot"` // of Until's clock
	Until clock.Instant `json:"until"`

	Patient bool `json:"patient,omitempty"`
}

// BootID returns the boot in which the request counts.
func (r request) BootID() string { return r.Boot }

// HandOver tells the agent with the data directory dir that its server is about to stop. It waits until the keepers have
// moved the server's role or will not do so, at most for bound, and returns their words.
func HandOver(ctx context.Context, dir string, bound time.Duration) (outcome string, err error) {
	return handOver(ctx, dir, bound, false)
}

// HandOverPatiently is HandOver with a longer wait for keepers that do not answer.
func HandOverPatiently(ctx context.Context, dir string, bound time.Duration) (outcome string, err error) {
	return handOver(ctx, dir, bound, true)
}

func handOver(ctx context.Context, dir string, bound time.Duration, patient bool) (outcome string, err error) {
	if bound <= 0 {
		return "", fmt.Errorf("a wait of %v for the hand-over: want more than 0", bound)
	}
	asked := request{ID: rand.Text(), Boot: rolestate.BootID(), Until: clock.Now().Add(bound), Patient: patient}
	if err := statefile.StopRequest.In(dir).Write(asked); err != nil {
		return "", fmt.Errorf("%w: tell the agent: %w", ErrNotHandedOver, err)
	}
	defer func() { err = errors.Join(err, statefile.StopRequest.In(dir).Remove()) }()
	for began, looks := time.Now(), 1; wait.Sleep(ctx, handOverLook); looks++ {
		var verdict api.StopVerdict
		_, unreadable := statefile.StopVerdict.In(dir).Read(&verdict) // an earlier stop's file may be torn
		switch waited := time.Since(began); {
		case verdict.ID == asked.ID && verdict.Ready:
			return verdict.Text, nil
		case verdict.ID != asked.ID && (looks >= answerLooks || waited >= bound):
			return "", errors.Join(fmt.Errorf("%w: no agent answers in %s: it is stopped, or was not restarted after an upgrade", ErrNotHandedOver, dir), unreadable)
		case waited >= bound:
			return "", fmt.Errorf("%w within %v: %s", ErrNotHandedOver, bound, verdict.Text)
		}
	}
	return "", ctx.Err()
}
