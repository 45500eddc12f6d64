package replication

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// optionsAgain is the pause between two attempts to set a replica's options.
	optionsAgain = 10 * time.Second
	// optionsLag is the most lag at which they are set, because the replica first applies its relay log.
	optionsLag = time.Second
	// optionsGrace is how long an acknowledging replica may have other options without a finding.
	optionsGrace = 3 * optionsAgain
)

// AccountDatabase is a database that tests the replication account at a source.
type AccountDatabase interface {
	TrySource(ctx context.Context, source mysql.Source) (mysql.Access, error)
}

// SetOptions gives a running replica of the primary, which somebody else has set up, the options that Follow sets.
// With the server's default heartbeat period and zero's short net timeout, the receiver loses a quiet source and
// may wait a minute to reconnect. Commits wait for it meanwhile.
func (f *Follower) SetOptions(ctx context.Context, grant api.Grant, timeout time.Duration) {
	now := f.Server.Status()
	if f.Accounts == nil || now.Unfit != "" || !needsOptions(now.State, grant, f.Address) || f.Now().Before(f.optionsDue) {
		return
	}
	f.optionsDue = f.Now().Add(optionsAgain)
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer f.Server.Recheck()
	options := now.State.Replication.OtherOptions
	if err := f.setOptions(bounded, grant); err != nil && ctx.Err() == nil {
		f.Log.Warn("replication does not have zero's options yet", "datasource", f.Address, "options", options, "error", err, "again_in", optionsAgain)
	}
}

// ReportOptions raises a finding if SetOptions has not succeeded in time on a replica that commits may wait for.
func (f *Follower) ReportOptions(grant api.Grant, s mysql.State) {
	r, text := s.Replication, ""
	switch {
	case r == nil || r.OtherOptions == "" || !grant.Acknowledge || r.UsingGTID == "No",
		// Setting MASTER_DELAY resets the heartbeat period to half the net timeout, which is short enough.
		s.Flavor != mysql.MySQL && r.SQLDelay > 0 && r.OtherOptions == "HEARTBEAT_PERIOD":
		f.optionsSince = time.Time{}
	case f.optionsSince.IsZero():
		f.optionsSince = f.Now()
	case f.Now().Sub(f.optionsSince) >= optionsGrace:
		text = fmt.Sprintf("its agent has not been able to set the replication options %s, so the receiver may stay disconnected while commits wait for it", r.OtherOptions)
	}
	f.Alarms.SetWarning(finding.ReplicationOptions, text)
}

// needsOptions reports whether the options differ, and can be set now without a change of the position or the delay.
func needsOptions(s mysql.State, grant api.Grant, address string) bool {
	switch r := s.Replication; {
	case r == nil || r.OtherOptions == "" || r.Source() != grant.Primary.Address || !r.ReceiverRuns() || !r.Applying():
		return false
	case r.UsingGTID == "No" || s.NamedConnections > 0: // an operator must decide
		return false
	case s.Flavor == mysql.MySQL && Unrecorded(grant, address): // its applier goes on with the relay log
		return true
	default:
		return r.SQLDelay == 0 && r.Behind() <= optionsLag
	}
}

func (f *Follower) setOptions(ctx context.Context, grant api.Grant) error {
	source, err := convert.Source(grant.Primary)
	if err != nil {
		return err
	}
	// Replication works with its present account, and must not get one that the primary refuses.
	access, err := f.Accounts.TrySource(ctx, source)
	if err != nil {
		return err
	}
	if len(access.Lacks) > 0 {
		return fmt.Errorf("%s lacks %s at %s", access.User, strings.Join(access.Lacks, ", "), grant.Primary.Address)
	}
	s, err := f.Server.Probe(ctx) // the cached state may be stale
	if err != nil || !needsOptions(s, grant, f.Address) {
		return err
	}
	source.Async = !grant.Acknowledge                                           // R20
	source.Unrecorded = s.Flavor == mysql.MySQL && Unrecorded(grant, f.Address) // MariaDB would delete the relay log unapplied
	result, err := f.Follow(ctx, source)
	if err == nil {
		f.Server.Acted(f.Followed(result, source))
		f.Log.Info("replication has zero's options now", "datasource", f.Address, "changed", s.Replication.OtherOptions)
	}
	return err
}
