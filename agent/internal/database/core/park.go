package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
)

// ErrNotParked is returned by Park if the replica or its next source is behind. The replica keeps its source.
var ErrNotParked = errors.New("the replica is not parked")

// parkApplying bounds Park's wait for each applier. The replica receives nothing meanwhile.
const parkApplying = 100 * time.Millisecond

// Park makes a replica receive from src, the candidate of a planned switch, with a stopped applier. The replica can then
// acknowledge the new primary's first commit, and Follow only starts the applier. It applies nothing of src before that.
//
// Park deletes the relay log only after both servers have applied all of it (R27). An error may leave both threads stopped.
func (o *Roles) Park(ctx context.Context, src Source) (r *Replication, err error) {
	err = o.s.Change(ctx, "parking", func(c *Session) error {
		if r, err = c.Replica(ctx); err != nil {
			return err
		}
		if !r.Running() || r.Err() != nil || r.UsingGTID != UsingSlavePos || r.SQLDelay > 0 {
			return fmt.Errorf("%w: it is delayed, or does not replicate by GTID", ErrNotParked)
		}
		change, err := o.steps.ChangeSource(ctx, src)
		if err != nil {
			return err
		}
		if err := o.awaitApplied(ctx, c, src); err != nil {
			return err
		}
		if err := o.steps.StopApplier(ctx, c); err != nil {
			return err
		}
		if err := c.Exec(ctx, "change the source", change); err != nil {
			return err
		}
		if err := c.Exec(ctx, "start the receiver", o.sql.StartReceiver); err != nil {
			return err
		}
		if r, err = c.AwaitConnected(ctx, o.s.ConnectTimeout(src.Address())); err == nil {
			o.s.parked = o.s.operations
		}
		return err
	})
	return r, err
}

// awaitApplied stops the receiver, and waits until this server and src have applied all that it received. MySQL counts a
// replica's errant transactions as received, so those fail the wait.
func (o *Roles) awaitApplied(ctx context.Context, c *Session, src Source) (err error) {
	source, err := o.s.DialSource(ctx, src.Host, src.Port)
	if err != nil {
		return err
	}
	defer source.End()
	r, err := o.endReceiver(ctx, c)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil && ctx.Err() == nil { // an order that takes over may want a stopped receiver (R19)
			err = errors.Join(err, o.receiveAgain(ctx, c))
		}
	}()
	if r.GtidIOPos == "" {
		return fmt.Errorf("%w: it does not say what it has received", ErrNotParked)
	}
	received, err := o.steps.ParsePosition(r.GtidIOPos)
	if err != nil {
		return err
	}
	for _, server := range []*Session{c, source.Session} {
		if applied, err := o.steps.Await(ctx, server, received, parkApplying); err != nil || !applied {
			return cmp.Or(err, fmt.Errorf("%w: it or %s has not applied %s", ErrNotParked, src.Address(), Clip(r.GtidIOPos)))
		}
	}
	return Ready(ctx, src)
}

// receiveAgain starts the receiver, unless the applier has stopped meanwhile. MariaDB would then delete the relay log (R27).
func (o *Roles) receiveAgain(ctx context.Context, c *Session) error {
	if r, err := c.Replica(ctx); err != nil || !r.Applying() {
		return err
	}
	return c.Exec(ctx, "start the receiver", o.sql.StartReceiver)
}

// unpark is Follow for a replica that the previous operation has parked at src, and that nobody has changed since.
// It keeps the connection, on which commits may wait. done is false if Follow must take every step.
func (o *Roles) unpark(ctx context.Context, c *Session, src Source, f *Following) (done bool, err error) {
	if !o.s.follows(o.s.parked) || src.Async {
		return false, nil
	}
	defer func() {
		if !done && ctx.Err() != nil { // the order that takes over finds the replica still parked
			o.s.parked, err = o.s.operations, ctx.Err()
		}
	}()
	r, err := c.Replica(ctx)
	if err != nil || r.Source() != src.Address() || !r.Receiving() || r.Applying() {
		return false, nil // Follow meets the same error
	}
	if fenced, err := o.steps.Fenced(ctx, c); err != nil || !fenced {
		return false, err
	}
	if src.GTIDState != "" {
		var b Binlog
		if err := o.steps.AddPositions(ctx, c, &b, r); err != nil {
			return false, err
		}
		mine, err1 := gtid.ParseState(b.GTIDBinlogState)
		theirs, err2 := gtid.ParseState(src.GTIDState)
		if err1 != nil || err2 != nil || !theirs.Covers(mine) {
			return false, nil // Follow names the errant transactions
		}
	}
	if err := Ready(ctx, src); err != nil {
		return false, err
	}
	if err := c.Exec(ctx, "start the applier", o.sql.StartApplier); err != nil {
		return false, err
	}
	if f.Replication, err = c.Replica(ctx); err != nil {
		return false, err
	}
	return true, f.Replication.Err()
}

// EndParking reports whether the replica receives with a cleanly stopped applier, and whether its source is writable. If
// both hold and now is set, it starts the applier. A read-only source is no primary, and may have sent errant transactions.
func (o *Roles) EndParking(ctx context.Context, now bool) (parked, promoted bool, err error) {
	err = o.s.Change(ctx, "end of parking", func(c *Session) error {
		r, err := c.SingleSource(ctx)
		if parked = err == nil && r.Receiving() && !r.Applying() && r.Err() == nil; !parked {
			return err
		}
		source, err := o.s.DialSource(ctx, r.SourceHost, r.SourcePort)
		if err != nil {
			return err
		}
		defer source.End()
		readOnly, err := source.ReadOnly(ctx)
		if promoted = err == nil && !readOnly; !promoted || !now {
			return err
		}
		return c.Exec(ctx, "start the applier", o.sql.StartApplier)
	})
	return parked, promoted, err
}
