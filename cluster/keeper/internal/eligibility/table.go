package eligibility

// Duty is something that zero gives a server to do. Each is a column of the table.
type Duty int

// The duties.
const (
	Failover   Duty = iota // to replace a lost primary
	Switchover             // to replace a running primary: zeroctl switchover, a clean stop, a rolling restart, a smaller chart
	Reads                  // to serve split reads
	Donor                  // to be copied by a clone or a full backup
	Readiness              // to pass /memberz as a semi-sync replica, so that a rollout may stop the next server

	duties = iota
)

// effect is what a condition means for a duty. The zero value is an empty cell, which a test refuses.
type effect int

const (
	ignored effect = iota + 1
	bars           // the server does not get the duty
	demotes        // the server gets the duty only if no better one can

	// checked is left to a check that asks the servers, because a heartbeat may be out of date: the preflight of a
	// switchover, or the agent's own part of /memberz. Judge ignores it.
	checked
)

type effects [duties]effect

// table is ordered. The first condition that bars a server is the reason that an operator sees. A condition that demotes
// weighs more than all those below it together.
var table = []struct {
	condition *Condition
	effects   effects // Failover, Switchover, Reads, Donor, Readiness
}{
	{inMaintenance, effects{bars, bars, bars, bars, ignored}},
	{abandoned, effects{bars, bars, bars, bars, ignored}},
	{agentSilent, effects{bars, bars, bars, bars, checked}},
	{oldAgent, effects{ignored, ignored, bars, ignored, ignored}},
	{knowsNoSites, effects{bars, bars, bars, bars, ignored}},
	{Stopping, effects{bars, bars, bars, bars, checked}},
	{empty, effects{bars, bars, bars, bars, checked}},

	{Filtered, effects{ignored, checked, bars, bars, bars}},
	{Drifted, effects{demotes, demotes, bars, bars, bars}},
	{LacksRows, effects{bars, bars, bars, bars, bars}},
	{errantWrites, effects{demotes, demotes, bars, bars, bars}},
	{failedAsPrimary, effects{demotes, demotes, bars, bars, bars}},
	{DisputedRows, effects{demotes, demotes, ignored, demotes, ignored}},

	{unfit, effects{bars, bars, bars, bars, checked}},
	{needsRebuild, effects{ignored, checked, bars, bars, checked}},
	{down, effects{bars, bars, bars, bars, checked}},
	{unresponsive, effects{ignored, bars, bars, bars, checked}},
	{Stalled, effects{bars, demotes, ignored, bars, ignored}},
	{stalledInFailover, effects{demotes, ignored, ignored, ignored, ignored}},

	{Observer, effects{bars, bars, ignored, ignored, ignored}},
	{delayedObserver, effects{bars, bars, bars, bars, ignored}},
	{zoneUnknown, effects{bars, bars, ignored, ignored, ignored}},
	{dropsTransactions, effects{ignored, ignored, bars, bars, ignored}},
	{notFollowing, effects{ignored, checked, bars, bars, checked}},
	{missedSwitch, effects{ignored, ignored, bars, ignored, ignored}},
	{writable, effects{ignored, checked, bars, ignored, checked}},
	{NotMember, effects{bars, checked, ignored, ignored, bars}},
	{awaitsMembership, effects{ignored, checked, ignored, bars, bars}},
	{InNever, effects{bars, bars, ignored, ignored, ignored}},
	{OwnFilters, effects{bars, checked, bars, bars, bars}},

	{primaryUnknown, effects{ignored, checked, bars, ignored, ignored}},
	{primaryFilters, effects{ignored, ignored, bars, ignored, ignored}},
	{primaryClosed, effects{ignored, ignored, ignored, ignored, bars}},
	{LeftBehind, effects{bars, checked, ignored, ignored, bars}}, // R44
	{degraded, effects{ignored, ignored, ignored, ignored, bars}},
	{catchingUp, effects{ignored, checked, ignored, ignored, bars}},
	{aheadOfPrimary, effects{ignored, checked, bars, ignored, ignored}},

	{settingsUnknown, effects{ignored, ignored, bars, ignored, bars}},
	{otherAnswers, effects{ignored, ignored, bars, ignored, ignored}},
	{harmfulDifference, effects{ignored, checked, ignored, ignored, bars}},
	{unreached, effects{ignored, checked, ignored, ignored, bars}},
	{awaitsRetry, effects{ignored, checked, ignored, ignored, bars}},

	{refusesProxies, effects{demotes, checked, ignored, ignored, ignored}},
	{Strands, effects{demotes, checked, ignored, ignored, ignored}},
	{UnfitForClients, effects{demotes, demotes, ignored, ignored, ignored}},
	{olderSeries, effects{demotes, demotes, ignored, ignored, ignored}},
	{Lagging, effects{demotes, demotes, ignored, ignored, checked}},
	{lacksMemoryRows, effects{demotes, demotes, bars, ignored, ignored}},
	{Crashed, effects{demotes, demotes, ignored, ignored, ignored}},

	{damagedTables, effects{ignored, ignored, ignored, demotes, ignored}},
	{localWrite, effects{ignored, ignored, ignored, demotes, ignored}},
	{delayed, effects{ignored, ignored, bars, demotes, ignored}},
	{farBehind, effects{ignored, ignored, ignored, demotes, checked}},
	{alarmed, effects{ignored, ignored, ignored, demotes, ignored}},

	{restartedPrimary, effects{bars, bars, bars, bars, ignored}},
	{isPrimary, effects{bars, bars, bars, demotes, ignored}},
}
