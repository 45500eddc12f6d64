package incident

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// anchor says to which host a finding belongs.
type anchor uint8

const (
	alone        anchor = iota // to none
	atSubject                  // to its subject's
	atPrimary                  // to that of its group's primary
	atOldPrimary               // to that of the primary before the last failover
	atEitherEnd                // to its subject's or a peer's, whichever is at fault
	atTroubled                 // to its subject's, if that has other trouble
	inGroup                    // to the host of its group that is in most trouble
)

// span says how long work explains a finding.
type span uint8

const (
	whileAway     span = iota // until the subject answers again
	onReturn                  // for returnPause after that
	whileSettling             // until settleTime after that
	untilWhole                // until the deadline
)

// class is what the kinds of one row have in common.
type class struct {
	anchor anchor
	gone   bool // a server or daemon does not answer
	stops  bool // the application cannot write
	by     Work // what explains it
	span   span
	kinds  kinds
	rank   int // of one kind among all
}

type kinds []finding.Kind

const (
	filling  = Join | Clone
	onServer = ServerStop | filling
	anyWork  = ^Work(0)
)

// classes lists causes before their consequences. Any other kind is an incident of its own, which no work explains.
var classes = []class{
	{anchor: atSubject, kinds: kinds{finding.AnnouncedWork}},
	{anchor: alone, stops: true, kinds: kinds{finding.GroupFrozen, finding.RewindHolds, finding.SiteFrozen}},
	{anchor: atSubject, gone: true, kinds: kinds{finding.AddressChanged}},
	{anchor: atPrimary, gone: true, stops: true, kinds: kinds{
		finding.PrimaryDown, finding.PrimaryEmpty, finding.PrimaryAwaited, finding.PrimaryRestarted, finding.PrimaryCutOff,
	}},

	// Who is gone.
	{anchor: atSubject, gone: true, by: onServer | AgentStop | Election, kinds: kinds{finding.AgentSilent}},
	{anchor: atSubject, gone: true, by: Join, kinds: kinds{finding.AgentMissing}},
	{anchor: atSubject, gone: true, by: onServer, kinds: kinds{finding.ServerDown, finding.ServerHangs}},
	{anchor: atSubject, gone: true, by: KeeperStop, kinds: kinds{finding.KeeperUnreachable}},
	{anchor: atSubject, gone: true, by: ProxyStop | Reload | Election, kinds: kinds{finding.ProxyMissing, finding.ProxyDown, finding.ProxyDisconnected}},

	// The way back.
	{anchor: inGroup, by: Switchover, kinds: kinds{finding.SwitchOpen}},
	{anchor: atSubject, kinds: kinds{finding.DataRewound}},
	{anchor: atSubject, by: filling, span: whileSettling, kinds: kinds{
		finding.RebuildRunning, finding.ServerEmpty, finding.RebuildNeeded, finding.ErrantTransactions, finding.ReplicaUnfit,
	}},
	{anchor: atSubject, stops: true, by: AgentStop | Switchover, span: onReturn, kinds: kinds{finding.PrimaryReadOnly}},
	{anchor: atSubject, by: Switchover, span: onReturn, kinds: kinds{finding.ReplicaWritable}},
	{anchor: atEitherEnd, by: onServer | Switchover, span: whileSettling, kinds: kinds{finding.ReplicationBroken, finding.ProbeRefused, finding.SourceRefused}},
	{anchor: atEitherEnd, by: KeeperStop, span: whileSettling, kinds: kinds{finding.KeeperRouteBroken}},
	{anchor: atEitherEnd, by: onServer | AgentStop, span: whileSettling, kinds: kinds{finding.PeerUnreachable, finding.DonorUnreachable, finding.LendRefused}},
	{anchor: atSubject, by: onServer | AgentStop | Switchover, span: whileSettling, kinds: kinds{finding.RoleWrong}},
	{anchor: atSubject, kinds: kinds{finding.LockQueue}},
	{anchor: atSubject, by: onServer | AgentStop | Switchover, span: untilWhole, kinds: kinds{
		finding.ReplicaLag, finding.ReplicaUnrecorded, finding.ApartNotFollowing, finding.ApartRecorded,
	}},
	{anchor: atSubject, kinds: kinds{finding.RowsUncompared, finding.CrashUncompared}},

	// What follows for the host group.
	{anchor: inGroup, stops: true, kinds: kinds{finding.WritesWait, finding.CommitsWait, finding.FailoverRefused}},
	{anchor: inGroup, kinds: kinds{finding.StrangerWrites, finding.StandbyBehind}},
	{anchor: inGroup, stops: true, kinds: kinds{finding.ServiceAddressUnheld}},
	{anchor: inGroup, by: ProxyStop | Reload, span: whileSettling, kinds: kinds{finding.ServiceAddressNoSpare}},
	{anchor: inGroup, by: onServer, span: untilWhole, kinds: kinds{finding.GroupDegraded, finding.ZoneUnacknowledged, finding.ReplayImpossible}},
	{anchor: inGroup, by: anyWork &^ KeeperStop, span: untilWhole, kinds: kinds{finding.FailoverObstacle}},
	{anchor: atOldPrimary, kinds: kinds{finding.FailoverUnreviewed, finding.FailoverLimited, finding.FailoverRearming}},

	// What may also have a cause of its own.
	{anchor: atEitherEnd, kinds: kinds{finding.ProxyLeaseless}},
	{anchor: atTroubled, by: filling, span: whileSettling, kinds: kinds{finding.ReplicaDiffers, finding.BackupPolicy}},
	{anchor: atTroubled, by: onServer | AgentStop, span: whileSettling, kinds: kinds{finding.ArchiveBehind}},
	{anchor: atTroubled, by: ProxyStop | Reload, span: whileSettling, kinds: kinds{finding.ConfigOutdated, finding.NodeLost}},
	{anchor: inGroup, by: anyWork, span: whileSettling, kinds: kinds{finding.RehearsalUnknown}},
}

var classByKind = func() map[finding.Kind]class {
	all := map[finding.Kind]class{}
	for _, c := range classes {
		for _, kind := range c.kinds {
			c.rank = len(all)
			all[kind] = c
		}
	}
	return all
}()

func classOf(f api.Finding) class { return classByKind[finding.Kind(f.Kind)] }
