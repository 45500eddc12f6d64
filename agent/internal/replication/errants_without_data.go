package replication

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// refusal caches a failure of takeBack.
type refusal struct {
	of  refusedAt
	why error
	at  time.Time
}

// takeBackPause is the time between two attempts of takeBack after a failure that may pass.
const takeBackPause = 30 * time.Second

// ErrUnadopted marks errant transactions that carry no data, and that the primary may adopt later.
var ErrUnadopted = errors.New("they carry no data, but the primary has not adopted their GTIDs yet")

// adoptionPause replaces takeBackPause after ErrUnadopted. Writes may be waiting for this server to follow.
const adoptionPause = 2 * time.Second

// stands reports whether another attempt is pointless for now. Only errant data is a permanent cause.
func (r refusal) stands(of refusedAt, now time.Time) bool {
	pause := takeBackPause
	if errors.Is(r.why, ErrUnadopted) {
		pause = adoptionPause
	}
	return r.of == of && (errors.Is(r.why, mysql.ErrErrantData) || now.Sub(r.at) < pause)
}

// takeBack removes errant transactions without data. It caches a failure, because each attempt reads the binary log.
func (f *Follower) takeBack(ctx context.Context, source mysql.Source) error {
	if f.Repairs == nil {
		return errors.ErrUnsupported
	}
	s, err := f.Server.Probe(ctx)
	if err != nil {
		return err
	}
	positions := refusedPositions(s, source)
	if f.kept.stands(positions, f.Now()) {
		return f.kept.why
	}
	state, err := f.sourceState(ctx, source)
	if err != nil {
		return err
	}
	if err := f.Ambiguous(); err != nil {
		return err
	}
	if err = f.Repairs.TakeBack(ctx, state); errors.Is(err, mysql.ErrNoErrants) {
		return err // the server was still becoming a replica; the next check is accurate
	}
	if err != nil && ctx.Err() == nil {
		if again := errors.Is(err, ErrUnadopted) && errors.Is(f.kept.why, ErrUnadopted) && f.Now().Sub(f.kept.at) < takeBackPause; !again {
			f.Log.Warn("could not take back the transactions that the source lacks", "error", err)
		}
		f.kept = refusal{positions, err, f.Now()}
	}
	return err
}
