package core

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/durable"
)

// The channel is the named replication connection from a standby's primary to its source (R49). A server never runs it beside
// the default connection, because MySQL applies a statement without FOR CHANNEL to both.

// channelCA is in the server's data directory, because the server may be unable to read the agent's.
const channelCA = "zero-source-ca.pem"

// ChannelStatements act on the channel alone.
type ChannelStatements struct {
	StartReceiver, StartApplier, StopApplier, Reset string
}

type channelSteps interface {
	// PointChannel creates or changes the stopped channel, so that it continues after the server's last transaction.
	PointChannel(ctx context.Context, c *Session, to ChannelTarget) error
	// KeepChannelLog readies the stopped channel r for a start of its applier alone. It returns the GTID position of the relay
	// log's end on a flavour whose restart clears that position from the status, and "" on the other.
	KeepChannelLog(ctx context.Context, c *Session, r *Replication) (end string, err error)
	// StopChannelReceiver does not wait for a silent source.
	StopChannelReceiver(ctx context.Context, c *Session) error
	// StopChannelApplier may return before the applier has stopped. The channel r receives nothing.
	StopChannelApplier(ctx context.Context, c *Session, r *Replication) error
}

// channelState is what the server itself does not show.
type channelState struct {
	absent    atomic.Bool  // the last reading found no channel, so operations need not look for one
	following atomic.Bool  // Lead has run since the last fence
	process   atomic.Int64 // the start time of the process that State last saw
	halting   atomic.Bool  // a goroutine of haltChannel runs

	keptTo atomic.Pointer[string] // from the last KeepChannelLog
}

// judge sets st.Following. A restart ends what Lead began.
func (ch *channelState) judge(st *State) {
	if was := ch.process.Swap(st.Started); was != 0 && was != st.Started {
		ch.following.Store(false)
		ch.keptTo.Store(nil) // outside GTID mode, a crash can leave the applier at a wrong place
	}
	st.Following = ch.following.Load() || st.Channel.ReceiverRuns()
}

// keepsLog reports whether MariaDB's channel has left GTID mode to keep its relay log. It cannot receive before PointChannel.
func (r *Replication) keepsLog() bool { return r != nil && r.UsingGTID == "No" }

// saw follows each reading of the channel, which may be nil, and completes it.
func (ch *channelState) saw(r *Replication) {
	ch.absent.Store(r == nil)
	if end := ch.keptTo.Load(); end != nil && r.keepsLog() {
		r.GtidIOPos = *end
	}
}

// Channel reads the channel, nil if there is none.
func (c *Session) Channel(ctx context.Context) (*Replication, error) {
	all, err := c.Connections(ctx)
	return all.Channel, err
}

// ChannelLogin is how a standby's primary logs in to its source.
type ChannelLogin struct {
	User, Password string
	CA             string // PEM; empty: the certificate is not verified
	VerifyName     bool
}

// ChannelTarget is one address of a source.
type ChannelTarget struct {
	Host                   string
	Port                   uint16
	User, Password, CAFile string
	VerifyName             bool
}

// Options is like SourceOptions.
func (t ChannelTarget) Options(word string, maxPassword int) ([]string, error) {
	var l Literals
	options := slices.Concat(t.login(word, maxPassword, &l), TLSOptions(ReplicationTLS{Enabled: true, CA: t.CAFile, Verify: t.VerifyName}, word, l.Quote))
	return options, l.Err
}

func (t ChannelTarget) login(word string, maxPassword int, l *Literals) []string {
	return []string{
		word + "_HOST=" + l.Quote("source host", t.Host, MaxHostLiteral),
		word + "_PORT=" + strconv.Itoa(int(t.Port)),
		word + "_USER=" + l.Quote("replication user", t.User, MaxUserLiteral),
		word + "_PASSWORD=" + l.Quote("replication password", t.Password, maxPassword),
		word + "_CONNECT_RETRY=" + ConnectRetry,
		word + "_HEARTBEAT_PERIOD=" + HeartbeatSeconds,
	}
}

// Lead is Promote for a group that does not write. The server is read-only afterwards, and may run the channel until
// the next fence. Lead never calls the source.
func (o *Roles) Lead(ctx context.Context, may Permit) (Promoted, error) {
	return o.promoteTo(ctx, may, o.beginFollowing)
}

func (o *Roles) beginFollowing(ctx context.Context, c *Session, may Permit, fences uint64) error {
	if err := o.BoundedReadOnly(ctx, c, new(FenceResult)); err != nil {
		return err
	}
	if _, err := o.StopScheduler(ctx, c); err != nil {
		return err
	}
	if err := may.Await(ctx); err != nil {
		return err
	}
	o.s.Swept.Store(false)
	o.s.Stops.releaseFenced()
	o.s.channel.following.Store(true)
	return o.stillFollowing(ctx, may, fences)
}

// stillFollowing repeats a fence that came during an operation, because the lease's end triggers no second one (R14).
func (o *Roles) stillFollowing(ctx context.Context, may Permit, fences uint64) error {
	if err := may.Holds(); err != nil || o.s.Fences.Load() != fences {
		o.interruptChannel(ctx)
		return errors.Join(ErrFencedMeanwhile, err)
	}
	return nil
}

// StartChannel makes a server that is Following replicate from an address, and does not wait for the connection.
// A change of address deletes the relay log, which a lost source cannot send again. So a channel with unapplied transactions
// keeps its address, and only its stopped thread is started.
func (o *Roles) StartChannel(ctx context.Context, may Permit, src ChannelLogin, address string) error {
	return o.whileFollowing(ctx, may, "starting the channel", func(c *Session, st State) error { return o.startChannel(ctx, c, st, src, address) })
}

// ApplyBacklog makes a channel that does not receive apply its relay log, and reports whether any of that is left. Unlike
// StartChannel, it keeps that log on MariaDB after a fence or a restart.
func (o *Roles) ApplyBacklog(ctx context.Context, may Permit) (left bool, _ error) {
	err := o.whileFollowing(ctx, may, "applying the channel's relay log", func(c *Session, st State) (err error) {
		if err := o.keepChannelLog(ctx, c, st.Channel); err != nil {
			return err
		}
		left, err = o.startOnBacklog(ctx, c)
		return err
	})
	return left, err
}

func (o *Roles) keepChannelLog(ctx context.Context, c *Session, r *Replication) error {
	endUnknown := r.keepsLog() && o.s.channel.keptTo.Load() == nil // the previous agent began it
	if r == nil || r.ReceiverRuns() || r.Applying() && !endUnknown {
		return nil
	}
	if err := o.stopChannel(ctx, c, o.HopelessAck); err != nil {
		return err
	}
	r, err := c.Channel(ctx)
	if err != nil || r == nil {
		return err
	}
	o.s.channel.keptTo.Store(nil)
	end, err := o.steps.KeepChannelLog(ctx, c, r)
	if err == nil {
		o.s.channel.keptTo.Store(&end)
	}
	return err
}

// startOnBacklog starts a stopped applier if the relay log has transactions for it, and reports whether it has.
func (o *Roles) startOnBacklog(ctx context.Context, c *Session) (bool, error) {
	r, err := c.Channel(ctx)
	if err != nil {
		return false, err
	}
	backlog, err := o.hasBacklog(ctx, c, r)
	if err == nil && backlog && !r.Applying() {
		err = c.Exec(context.WithoutCancel(ctx), "start the channel's applier", o.sql.Channel.StartApplier)
	}
	return backlog, err
}

// whileFollowing runs an operation that starts a thread of the channel.
func (o *Roles) whileFollowing(ctx context.Context, may Permit, what string, start func(*Session, State) error) error {
	fences := o.s.Fences.Load()
	return o.s.Change(ctx, what, func(c *Session) error {
		st, err := c.dialect.State(ctx, c)
		if err != nil {
			return err
		}
		o.s.channel.judge(&st)
		if err := may.Holds(); err != nil || !st.Following || !st.ReadOnly || st.Replication != nil {
			return errors.Join(ErrFencedMeanwhile, err)
		}
		o.s.channel.following.Store(true) // the previous agent may have run Lead
		if err = o.mayStartChannel(ctx, c, st.Channel); err == nil {
			err = start(c, st)
		}
		return errors.Join(err, o.stillFollowing(ctx, may, fences))
	})
}

func (o *Roles) mayStartChannel(ctx context.Context, c *Session, r *Replication) error {
	if stopping, err := o.channelStopping(ctx, c); err != nil {
		return err
	} else if stopping {
		return ErrChannelStopping
	}
	return o.steps.Reached(ctx, c, r) // a start would erase the error that reveals a gap
}

func (o *Roles) startChannel(ctx context.Context, c *Session, st State, src ChannelLogin, address string) error {
	if st.SemiSync.ReplicaEnabled { // R49: each connection reads this setting
		if err := o.steps.SetReplica(ctx, c, false); err != nil {
			return err
		}
	}
	keep, err := o.hasBacklog(ctx, c, st.Channel)
	switch {
	case err != nil:
	case !keep, st.Channel.keepsLog():
		err = o.repointChannel(ctx, c, st.DataDir, src, address)
	case st.SemiSync.ReplicaEnabled:
		err = o.steps.StopChannelReceiver(ctx, c)
	}
	if err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // an abandoned start could take effect after the next fence
	if err := c.Exec(ctx, "start the channel's receiver", o.sql.Channel.StartReceiver); err != nil {
		return err
	}
	return c.Exec(ctx, "start the channel's applier", o.sql.Channel.StartApplier)
}

// unreadableRelayLog has both flavors' errors for a damaged relay log.
var unreadableRelayLog = []uint{1594, 13121}

// hasBacklog reports whether the relay log has transactions that a running applier would reach. MariaDB deletes that log
// when the first of two stopped threads starts in GTID mode.
func (o *Roles) hasBacklog(ctx context.Context, c *Session, r *Replication) (bool, error) {
	if r == nil || slices.Contains(unreadableRelayLog, r.SQLErrno) {
		return false, nil
	}
	if o.s.Flavor() == MariaDB && !r.ReceiverRuns() && !r.Applying() && !r.keepsLog() {
		return false, nil
	}
	applied, err := o.steps.Applied(ctx, c)
	if err != nil {
		return false, err
	}
	drained, err := Received{GTID: r.GtidIOPos, Applied: applied}.Drained()
	return !drained, err
}

func (o *Roles) repointChannel(ctx context.Context, c *Session, dataDir string, src ChannelLogin, address string) error {
	host, port, err := SplitAddress(address)
	if err != nil {
		return err
	}
	to := ChannelTarget{Host: host, Port: port, User: src.User, Password: src.Password, VerifyName: src.VerifyName}
	if src.CA != "" {
		to.CAFile = filepath.Join(dataDir, channelCA)
		if err := durable.Write(to.CAFile, []byte(src.CA), 0o644); err != nil {
			return fmt.Errorf("store the source's CA for the server: %w", err)
		}
	}
	if err := o.stopChannel(ctx, c, o.HopelessAck); err != nil {
		return err
	}
	defer o.s.channel.absent.Store(false)
	return o.steps.PointChannel(context.WithoutCancel(ctx), c, to)
}
