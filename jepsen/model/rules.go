package model

import (
	"slices"
	"strings"
)

// Rule is a safety rule of the switch. A comment like "// R12c: …" marks the code that enforces it.
type Rule struct {
	ID       string // R1 to R51
	Title    string
	Clauses  string   // the letters of its clauses, such as "abcd"
	Text     string   // the rule in one sentence
	Details  []string // further statements; a clause begins with its tag, such as "R12a: "
	Without  string   // what goes wrong without the rule
	Modelled bool     // this package checks the rule; otherwise only tests do
	Mutants  []string // the mutants that remove the rule or a clause
}

// Rules returns R1 to R51 in order. The caller owns the slices.
// After a change, regenerate RULES.md: go test ./jepsen -run TestRulesPage -update-rules
func Rules() []Rule {
	rules := []Rule{
		{
			ID: "R1", Title: "Only a proven leader grants leases", Modelled: true,
			Text:    "A leader grants a lease only after proving that it still led after the heartbeat arrived.",
			Details: []string{"The proof is a Raft entry that the leader proposes after the heartbeat and commits in its own term."},
			Without: "A deposed leader renews a lease for the old primary.",
		},
		{
			ID: "R2", Title: "The leader waits out every lease", Modelled: true,
			Text:    "A silent holder's lease counts as ended only after a full wait since both the leader's last renewal and the leader's election.",
			Without: "A new leader commits a switch while a lease from the previous leader is valid.",
		},
		{
			ID: "R3", Title: "Waits are longer than leases", Modelled: true,
			Text:    "The wait for a lease exceeds that lease by the possible error of both clocks.",
			Without: "A lease on a slow clock outlasts the wait on a fast clock.",
		},
		{
			ID: "R4", Title: "A lease renewal describes each host group", Modelled: true, Mutants: slices.Clone(delayedHoldGuards),
			Text: "A lease renewal states each group's fencing token, its primary, and whether writes are open or held.",
			Details: []string{
				"A lease renewal for a held group admits no new write.",
				"While the leader prepares a switchover's servers, it renews the proxies' leases as in the step before, with that step's token. It ends this before it orders any proxy to stop.",
			},
			Without: "A proxy that missed the stop order keeps writing to the old primary.",
		},
		{
			ID: "R5", Title: "A leaving proxy counts until its lease ends", Modelled: true,
			Text:    "Switches ignore a proxy only after the proxy gave up its lease, or the leader waited for the lease to end.",
			Without: "An unregistered proxy writes past the commit point.",
		},
		{
			ID: "R6", Title: "Log first", Modelled: true,
			Text:    "The leader sends a step's orders only after that step's Raft entry is applied.",
			Without: "An agent promotes its server for a switch that the next leader rolls back.",
		},
		{
			ID: "R7", Title: "Steps use compare-and-set", Modelled: true,
			Text:    "The state machine refuses a step unless the switch, generation, previous step and deciding leader's term all match.",
			Without: "A late rollback lands after the commit, or a deposed leader advances the switch.",
		},
		{
			ID: "R8", Title: "Fencing tokens only rise", Modelled: true,
			Text:    "Every receiver refuses a fencing token below the highest that it has seen.",
			Details: []string{"Each switch takes a new generation when it is requested. A rollback does not free that generation."},
			Without: "A delayed order from an earlier switch reopens a stopped proxy.",
		},
		{
			ID: "R9", Title: "An unknown outcome is not a failure", Modelled: true,
			Text:    "The leader undoes nothing until the state machine records the rollback.",
			Without: "The leader reopens the old primary after a commit whose answer was lost.",
		},
		{
			ID: "R10", Title: "A lease starts when the heartbeat is sent", Modelled: true,
			Text:    "A holder measures its lease from the sending of the heartbeat, not from the arrival of the answer.",
			Without: "A delayed answer gives a lease that the leader considers ended.",
		},
		{
			ID: "R11", Title: "A proxy starts with writes held", Modelled: true,
			Text:    "A starting proxy holds writes until it gets a lease.",
			Without: "A restarted proxy writes to the outdated primary that it has on disk.",
		},
		{
			ID: "R12", Title: "A write is checked until the client has the result", Modelled: true, Clauses: "abcd", Mutants: slices.Clone(longWorkGuards),
			Text: "A write is in flight from its lease check until the proxy relays or abandons the result.",
			Details: []string{
				"R12a: The proxy checks the lease and counts the write atomically. It reports that it has stopped only when no write is in flight.",
				"R12b: The proxy checks the lease before it sends any part of a write, including COMMIT.",
				"R12c: The proxy relays an OK only with a valid lease and an unchanged primary.",
				"R12d: The end of a lease pauses open transactions and running writes for a bounded time. Only the same primary, writable again, lets them go on.",
				"A failover's order to stop pauses the transactions that have only read, and ends all other work.",
				"A running write ends before its server would be killed for it, unless that might release a commit (R22).",
			},
			Without: "A paused proxy resumes, writes to the old primary, and confirms a write that is lost.",
		},
		{
			ID: "R13", Title: "The candidate is prepared first", Modelled: true,
			Text:    "The candidate's agent stops making failsafe promises before the old primary is fenced.",
			Details: []string{"The agent reports that it is prepared only after its last promise has expired."},
			Without: "The candidate's promise keeps the old primary writable past the commit point.",
		},
		{
			ID: "R14", Title: "Only a lease makes a server writable", Modelled: true,
			Text:    "A server is writable only while its agent holds a lease that names the server as primary.",
			Details: []string{"An order alone never makes a server writable. Neither does a role that the agent remembers."},
			Without: "A delayed promotion order creates a second writable server.",
		},
		{
			ID: "R15", Title: "Fence before the lease ends", Modelled: true,
			Text:    "The agent makes its server read-only, or kills the server, before the lease ends, except under R43.",
			Without: "The old primary still takes writes when the leader promotes the candidate.",
		},
		{
			ID: "R16", Title: "Disk before the answer", Modelled: true,
			Text:    "An agent or proxy stores what an answer commits it to before it sends that answer.",
			Without: "A restarted agent forgets a fence or a promise.",
		},
		{
			ID: "R17", Title: "The primary knows every candidate", Modelled: true,
			Text: "A replica can be promoted only after the primary's agent has stored a replica set that includes the replica.",
			Details: []string{
				"The agent confirms the new set only after every failsafe lease under the old set has ended.",
				"An operator may promote a read replica under the policy available, once every replica of the set is prepared or dropped. The model leaves that out.",
			},
			Without: "The leader promotes a replica that was never asked for a promise.",
		},
		{
			ID: "R18", Title: "Failsafe needs every replica", Modelled: true, Clauses: "abcdefg", Mutants: slices.Clone(openedGuards),
			Text: "A failsafe lease needs a promise from every replica in the stored set, and ends before those promises do.",
			Details: []string{
				"R18a: Only an agent whose stored role is primary asks for promises.",
				"R18b: The agent asks all replicas. A majority is not enough.",
				"R18c: An agent refuses to promise if it has a higher fencing token, is prepared, or is the primary.",
				"R18d: The lease starts when the round of requests is sent. Only answers to that round count.",
				"R18e: A lent lease ends no later than the failsafe lease. A proxy with a higher fencing token refuses it.",
				"R18f: An agent that learns of an open switch stops asking and lending.",
				"R18g: Once a new primary has become writable under a keeper's lease, the steps of that generation count as equal for promises and lent leases. A preparation for that generation refuses nothing.",
			},
			Without: "The leader promotes a replica while the old primary writes under failsafe.",
		},
		{
			ID: "R19", Title: "Lossless failover asks every semi-sync replica", Modelled: true, Mutants: slices.Clone(catchUpGuards),
			Text: "Without a confirmed fence, every semi-sync replica stops receiving before the leader compares positions.",
			Details: []string{
				"The candidate must apply everything that any of those replicas received.",
				"It may fetch the rest from a replica that is neither filtered nor errant, after both have applied what they received.",
			},
			Without: "An acknowledged write exists only on a replica that was not asked.",
		},
		{
			ID: "R20", Title: "Only semi-sync replicas acknowledge", Modelled: true,
			Text:    "A replica acknowledges writes only while the semi-sync set lists it.",
			Details: []string{"The keepers record a group as degraded before its primary turns semi-sync off."},
			Without: "An unknown replica holds the only copy of a write, and the failover looks complete.",
		},
		{
			ID: "R21", Title: "Servers start read-only", Modelled: true,
			Text:    "Every server's own settings make it start read-only.",
			Details: []string{"The agent raises an alarm if its server starts writable."},
			Without: "The old primary restarts and takes writes.",
		},
		{
			ID: "R22", Title: "Demotion confirms no waiting commit", Modelled: true,
			Text:    "A demotion never releases a session that waits for a semi-sync acknowledgement.",
			Details: []string{"The agent kills the server instead."},
			Without: "Turning semi-sync off sends the client an OK for a write that no replica has.",
		},
		{
			ID: "R23", Title: "No rollback after the commit point", Modelled: true,
			Text:    "A switch that is stuck after its commit point is superseded by a new switch, never rolled back.",
			Details: []string{"The new switch starts from the committed primary and waits for that primary's lease."},
			Without: "A candidate that dies after the commit leaves the group permanently without a primary.",
		},
		{
			ID: "R24", Title: "Servers are named by identity",
			Text:    "Lease renewals and orders carry a server's identity as well as its index, and receivers refuse a mismatch.",
			Without: "After a configuration change, one index means different servers to different proxies.",
		},
		{
			ID: "R25", Title: "Restored keepers ask first",
			Text:    "Restored keepers raise the epoch and freeze each host group until its agents have reported the primary.",
			Details: []string{"An operator decides if an agent is lost or the agents disagree."},
			Without: "Keepers with an old state make a former primary writable.",
		},
		{
			ID: "R26", Title: "The read-only flag is not trusted alone",
			Text:    "The agent checks for writers that bypass read_only before the server's position counts.",
			Details: []string{"The agent reads a fenced server's position twice."},
			Without: "A privileged account writes to the old primary after the fence.",
		},
		{
			ID: "R27", Title: "Never less than was once received", Modelled: true, Mutants: slices.Concat(receivedMutants(), parkingGuards),
			Text: "A lossless failover needs a candidate that has applied everything that any semi-sync replica ever received in the primary's reign.",
			Details: []string{
				"Agents and keepers remember each replica's highest position. A restart or rebuild of the replica does not lower that position.",
				"Only a committed switch, an operator's drop-replica or thaw, or deleting history on a running primary lowers it.",
				"An unreadable position refuses a lossless failover for the rest of the reign.",
				"A replica parks at a switchover's candidate only after both have applied its relay log. What it receives there counts from the commit on.",
				"After a rollback the parked replica applies what it received before it returns, unless the candidate wrote some of that itself.",
			},
			Without: "A replication restart deletes a relay log, and the next failover finds nothing missing.",
		},
		{
			ID: "R28", Title: "Somebody checks who acknowledges", Modelled: true, Mutants: strangerGuards,
			Text: "A lossless failover needs a server that has everything that a known unmanaged replica may have acknowledged.",
			Details: []string{
				"An unmanaged replica is here a server outside the semi-sync set that acknowledges writes. The primary's agent looks for unmanaged replicas once per heartbeat.",
				"The keepers remember an unmanaged replica until it has stopped, and a semi-sync replica has all that the primary had at that moment.",
			},
			Without: "A reporting replica holds the only copy of a write, and the failover says that no write is missing.",
		},
		{
			ID: "R29", Title: "A restarted primary is compared first", Modelled: true, Mutants: restartGuards,
			Text: "A primary's server process becomes writable only after the keepers have compared it with what its replicas received.",
			Details: []string{
				"Beside a silent replica, the process must have the last known position of the process before it.",
				"A primary that becomes writable beside a silent replica, or by an operator's order, skips GTIDs first. No GTID then names two transactions.",
			},
			Without: "A primary returns from an older image and reuses GTIDs, and the group looks healthy with different data.",
		},
		{
			ID: "R30", Title: "An asynchronous replica leaves the semi-sync set first", Modelled: true, Mutants: zoneGuards,
			Text: "A read replica, a server in maintenance mode, and under the zone rule a replica not known to be in another zone stay outside the semi-sync set.",
			Details: []string{
				"The entry that makes a replica asynchronous marks it as leaving. So does the commit of a switch for the new primary's zone.",
				"The replica has left once it has stopped acknowledging, and a member has all that the primary had after that.",
				"A switchover may promote a replica in the primary's zone, after a confirmed fence and with a prepared member.",
				"After a read replica's promotion, the read replicas count as ordinary servers, until the primary and a member are not read replicas.",
			},
			Without: "A write is acknowledged only by a server that no failover asks, or that is lost with the primary's zone.",
		},
		{
			ID: "R31", Title: "An abandoned server stays out until it is rebuilt",
			Text: "The entry that commits an in-place point-in-time recovery (PITR) raises the generation, empties the semi-sync set, and marks every other server as abandoned.",
			Details: []string{
				"An abandoned server does not replicate, acknowledge, donate or become the primary, whatever its GTID position says.",
				"Only a clone that the keepers ordered after that entry ends the mark. Agents remember the marks for restored keepers.",
				"A proxy closes its sessions and fails its held writes before it admits a write to the new timeline.",
			},
			Without: "A replica that was down during an in-place PITR replicates on top of the old rows, and a failover repeats the accident.",
		},
		{
			ID: "R32", Title: "A shutdown's binary log counts as acknowledged", Modelled: true, Mutants: shutdownGuards,
			Text: "After a MySQL primary was shut down, a lossless failover needs a candidate that has all of its closed binary log.",
			Details: []string{
				"The log also counts as closed once the agent has fenced the server in its shutdown, and has found no prepared XA transaction.",
				"The keepers store the log's set until the primary is writable again and a member has that set.",
				"A log that the agent cannot read refuses a lossless failover until the primary returns.",
			},
			Without: "A shutdown answers OK to a commit that no replica has, and the failover says that no write is missing.",
		},
		{
			ID: "R33", Title: "The keepers compare whole sets", Modelled: true, Mutants: setGuards,
			Text: "A MySQL replica joins the semi-sync set or is promoted only if its GTID set has what is needed, without a hole, and nothing errant.",
			Details: []string{
				"A replica joins the semi-sync set when its set covers the primary's. It leaves the semi-sync set when it has skipped a transaction.",
				"A candidate fetches from every sound replica that has something more, even if neither set covers the other.",
				"An errant replica is neither a candidate nor a source.",
			},
			Without: "A replica with a hole or with phantom rows acknowledges without an error, and becomes the primary.",
		},
		{
			ID: "R34", Title: "A recovered primary is copied first", Modelled: true, Mutants: recoveryGuards,
			Text: "A restarted MySQL primary serves clients only after a semi-sync replica has received all that it started with.",
			Details: []string{
				"The proxies hold reads while that primary is dead or not admitted.",
				"A degraded group and a group without semi-sync replicas do not wait. Under policy available the wait ends after one lease.",
			},
			Without: "Crash recovery commits an unacknowledged row, a client reads it, and a failover takes it back.",
		},
		{
			ID: "R35", Title: "Held writes pass only under a new try", Modelled: true, Mutants: tryGuards,
			Text: "When a switchover's drain stands still, only the leader lets held writes through, before the fence and a bounded number of times.",
			Details: []string{
				"Each time is a try, which extends the fencing token by the leader's term and a number. The fence needs every proxy's stop under the latest try.",
				"A proxy lets writes through only under a live lease, and for a try above every order to stop. An order to stop without a try is the highest.",
			},
			Without: "A delayed order lets a write through at a proxy that the leader counts as stopped.",
		},
		{
			ID: "R36", Title: "A power cut makes a replica's position unknown", Modelled: true, Mutants: powerGuards,
			Text: "A semi-sync replica whose host went down uncleanly refuses a lossless failover until it has caught up with the primary.",
			Details: []string{
				"A replica that had sync_relay_log=1 is exempt. A shutdown is clean if the agent stopped and the server closed its relay log.",
				"The agent stores the doubt, so further restarts do not end it. The returning primary keeps its binary log, and becomes writable under R29.",
				"A primary without sync_binlog=1 that returns with less than a replica is failed over, and the failover's report says what may be lost.",
				"After a restart of all hosts, automatic failover gives the primary a bounded time to start.",
			},
			Without: "Replicas boot without the end of their relay logs, one is promoted, and the only complete server is truncated or cloned over.",
		},
		{
			ID: "R37", Title: "Semi-sync that was off is recorded", Modelled: true, Mutants: releasedGuards,
			Text: "After semi-sync was off in a group that is not degraded, a lossless failover needs all that the primary had when semi-sync was on again.",
			Details: []string{
				"The primary's agent compares the server's count of switch-offs at each look, and stores that count for its own restart.",
				"The keepers record the position like that of an unmanaged replica that has stopped. While semi-sync is off, no position is enough.",
			},
			Without: "An operator turns semi-sync off, waiting clients get OK, and the next failover says that no write is missing.",
		},
		{
			ID: "R38", Title: "A failover reads the filters afresh", Modelled: true, Mutants: filterGuards,
			Text: "A lossless failover judges a replica by the filters that its agent reads after the IO thread has stopped, and again after the SQL thread has finished.",
			Details: []string{
				"No heartbeat replaces such a reading. A filter that the agent has seen counts after its removal too.",
				"A replica whose filters cannot be read is passed over like a filtered one.",
			},
			Without: "A replica whose new filter has dropped rows becomes the primary, because its GTIDs are complete.",
		},
		{
			ID: "R39", Title: "Never less than clients saw confirmed", Modelled: true, Mutants: confirmedGuards,
			Text: "Under the policy lossless, a candidate or a restarted primary opens for writes only if it has every commit that a proxy has reported as confirmed.",
			Details: []string{
				"A proxy notes a commit's GTID before it relays the OK. It reports its position in heartbeats, in its answer to the stop order, and when it leaves.",
				"A silent or older proxy delays no switch, and the switch records it as unchecked.",
				"Lease renewals return the united position to every proxy, and a switch stores it once the proxies have stopped.",
				"A position counts only in its era, which ends with a switch, a rewind, a thaw, a reopen or an accepted loss.",
				"A restarted primary is exempt if it is the group's only server, or if the group is degraded without write_alone.",
			},
			Without: "A client gets an OK for a write that no semi-sync replica has, the primary dies before its agent notices, and the failover says that no write is missing.",
		},
		{
			ID: "R40", Title: "Only a marker decides an unanswered commit", Modelled: true, Mutants: outcomeGuards,
			Text: "A proxy confirms or replays an unanswered commit only by the transaction's marker, read after an update of that marker which a replica has acknowledged.",
			Details: []string{
				"A marker counts only if the server reported its change before COMMIT was sent, and nothing can have undone that change alone.",
				"The update, called the bar, takes the marker's row lock and always changes the row. It thus follows the first attempt in the binary log, or that attempt can no longer commit.",
				"The bar, the check of semi-sync and the reading use one connection. After a failure, all three are repeated.",
				"The transaction's number means committed, and the previous number means not committed. A missing row, another owner or another number means unknown.",
				"No other transaction gets a marker that is in doubt.",
				"After a rewind or a possible loss, the outcome stays unknown. The proxy asks the keepers for that after the bar.",
			},
			Without: "A replayed transaction is applied twice, or a client gets an OK for a commit that the next failover drops.",
		},
		{
			ID: "R41", Title: "A reader gets only what a failover keeps",
			Text: "A proxy sends a transaction to a reader of the binary log only after a replica has applied it, and the keepers have then named that replica as semi-sync under the same primary.",
			Details: []string{
				"The same holds for a list of GTIDs that names the transaction, and for a dump that starts in its middle.",
				"If the keepers then say that the group is degraded or has one server, the primary's own position counts.",
				"The dump runs on the proxy's own connection, which never acknowledges and has no replica's server_id or UUID.",
				"A reader whose GTIDs the primary lacks is refused, and so is an offset that may be another server's.",
			},
			Without: "A change feed publishes a row that a lossless failover drops, or holds the only copy of an acknowledged write.",
		},
		{
			ID: "R42", Title: "An empty server stands for nothing",
			Text: "A server with the file zero-empty does not open, follow, donate or answer an order of a switch until it is cloned, unless an operator creates its group on it.",
			Details: []string{
				"An empty primary is replaced like a lost host: the record keeps its predecessor's identity, and the failover waits for the lease.",
				"A replica stops receiving from a server with another server_id and no transactions, and stays a candidate.",
				"An empty replica leaves the semi-sync set only under an admitted primary, whose position becomes its high-water mark.",
				"Its agent asks for no failsafe promise, and gives none to a restarted primary.",
				"For a restarted primary it counts as silent, unless that primary has sync_binlog=1.",
				"A creation needs a group without a reign, a commit or a replica, all of whose servers report that they are empty.",
				"The keepers record the first transaction before the file goes, and only the server with that transaction loses the file.",
			},
			Without: "A primary that lost its volume opens without data, or a replica that lost its volume tells a failover that no write is missing.",
		},
		{
			ID: "R43", Title: "A primary whose commits wait may outlive its lease", Modelled: true, Mutants: slices.Clone(pendingGuards),
			Text: "The agent does not kill a lossless primary while its pending read_only blocks new writes, and its commits need a semi-sync replica.",
			Details: []string{
				"That is no confirmed fence, so a failover stops every semi-sync replica (R19).",
				"The agent kills when the statement fails, semi-sync goes off, a stranger acknowledges, or a switch has committed. An open failover and a stalled disk are no reasons.",
				"The guard kills when the agent stops watching.",
				"A failover that an operator forces with the policy available may miss a running write of a direct client.",
			},
			Without: "A short network partition kills a healthy primary. Without its conditions, a replaced primary confirms a write.",
		},
		{
			ID: "R44", Title: "A primary is in asynchronous fallback only while no replica can be promoted", Modelled: true, Mutants: aloneGuards,
			Text: "Under write_alone, the keepers record that no lossless failover may promote a replica before the primary turns semi-sync off.",
			Details: []string{
				"The record is cleared when semi-sync is on again, and a member has a position that was read from the same server process after that.",
				"A switchover needs the primary's fenced position. An operator's failover under policy available records the loss.",
				"The restarted primary keeps its binary log. With sync_binlog=1 it waits for no silent replica, but needs all that replicas and proxies have reported.",
				"A marker counts without an acknowledgement if the keepers say after the bar that the primary is in asynchronous fallback.",
				"Restored keepers assume that the primary has written alone.",
			},
			Without: "The primary writes while its replica is down and then dies, and a failover promotes the replica without those writes.",
		},
		{
			ID: "R45", Title: "Only commits that still waited are cut",
			Text: "After a committed lossless failover, an agent cuts from its crashed MySQL primary's binary log only InnoDB transactions that waited for an acknowledgement, and that the new primary lacks.",
			Details: []string{
				"No semi-sync replica had received them when the failover stopped it, whatever later failovers have given up.",
				"The agent has stored since when the process's commits waited. A degraded group, a lone writer, semi-sync off, an unmanaged replica that acknowledges and a shutdown each end that record.",
				"One DDL, XA transaction, statement or write to another engine among them refuses the whole cut.",
				"No server has started since the crash, and none can start during the cut, because a recovery commits without storing a GTID.",
				"The transactions are saved first. One that InnoDB had committed stays in gtid_executed, so the server is errant (R33).",
				"The server gets a new server_uuid unless the failover asked every other server, and nothing else read the binary log.",
			},
			Without: "An old primary rejoins with rows that no GTID names, or deletes the only copy of an acknowledged write.",
		},
		{
			ID: "R46", Title: "A local proxy holds a lease, and has no vote",
			Text: "A switch stops a local proxy or waits out its lease, as for every proxy, and of its reports only the confirmed position (R39) can refuse a failover.",
			Details: []string{
				"Its certificate says that it is local. Its probes and fencing tokens cause, refuse and freeze nothing.",
				"A switchover waits for its clients' work, and rolls back if that outlasts the drain.",
				"It is asked for no vote, and cannot request a switch.",
				"A push, a rotation of passwords and the retirement of a CA wait for it only for a bounded time.",
			},
			Without: "Dead web hosts outvote the proxies that see a dead primary, or a hung one wakes up and confirms a write of the old primary.",
		},
		{
			ID: "R47", Title: "A proxy gives no more than the server would",
			Text: "Without a configured password, nobody gets in through a proxy, or gets a right, that the server would refuse to a direct client from the same address.",
			Details: []string{
				"Hosts, locks, expiry and REQUIRE count, as they were at most 2 s ago.",
				"After each server login, CURRENT_USER() must be the account that the client's address selects, or have equal grants.",
			},
			Without: "A client gets the account and the grants of the proxy's address, although its own account is locked, needs TLS or may only read.",
		},
		{
			ID: "R48", Title: "One site gives up writing before the other begins",
			Text: "A standby is promoted only after the main site has committed its demotion, and only with exactly that site's final position, applied and on a second server.",
			Details: []string{
				"Only an operator's request begins a move. The role is in Raft, and no push or rollback changes it.",
				"A demotion needs a confirmed fence with a position. An expired lease is not enough.",
				"Each change of role commits only at the epoch that it was decided on, so an old answer of the other site promotes nothing.",
				"The main site yields only after one of its agents has stored the demotion, because restored keepers would not know it.",
				"A standby takes the yielded right only within 15 s of the last answer, and the site that has yielded forces no promotion before that time is over.",
				"An outside source must be read-only, and its position must stand still.",
				"A group of one server, or one that may write alone, needs no second server.",
			},
			Without: "Both sites take writes, or the new main site lacks the last ones.",
		},
		{
			ID: "R49", Title: "A standby only follows",
			Text: "At a standby only the primary replicates from the source, only under its lease and without acknowledging, and no server logs a transaction of its own.",
			Details: []string{
				"A fence stops that replication before the position is read.",
				"A second site reads the change feed (R41), so it has nothing that a lossless failover at the main site drops.",
			},
			Without: "The main site counts an acknowledgement that no failover can use, or the way back needs a rebuild.",
		},
		{
			ID: "R50", Title: "A replaced site freezes, and keeps its writes",
			Text: "A main site stops serving when its authenticated peer is the main site of a later epoch, and only an operator's command replaces its data, after its extra transactions are saved.",
			Details: []string{
				"Only an operator promotes a standby without the source's consent, and not while the source answers as writable.",
				"That promotion's epoch is above any that a planned move can have reached, and the two sites never choose the same one.",
			},
			Without: "Two sites go on writing after the link is back, or a clone deletes the only copy of acknowledged writes.",
		},
		{
			ID: "R51", Title: "A standby keeps its own accounts",
			Text:    "After a copy of the source, and after a replicated change to an account with one of zero's names, each agent restores this fleet's accounts without logging that.",
			Without: "A password change at the source locks the standby's agents, proxies and replicas out.",
		},
		{
			ID: "R52", Title: "The first server that is ready wins", Modelled: true, Mutants: slices.Clone(returningGuards),
			Text:    "Until a failover's commit point the old primary may start, read-only and with its whole log, and the failover rolls back once that server passes R29.",
			Details: []string{"It starts early only if no replica is ready soon, and reopens only after the rollback is recorded."},
			Without: "Writes wait for a replica's backlog although the primary could serve. Without its conditions, two servers write, or a start drops a confirmed write.",
		},
		{
			ID: "R53", Title: "A replica receives while it applies", Modelled: true, Mutants: slices.Clone(backlogGuards),
			Text: "A replica receives again without first applying its backlog, and keeps its old relay log until a primary that has passed R29 has sent that backlog again.",
			Details: []string{
				"A receiver that a failover has stopped stays stopped until the rollback or the commit is recorded (R19). The grant then starts it.",
				"A failover counts the kept log, and applies it.",
			},
			Without: "Commits wait for hours while all servers run, or the primary's loss takes the only copy of acknowledged writes.",
		},
	}
	for i := range rules {
		for _, m := range Mutants() {
			if m.Removes(rules[i].ID) {
				rules[i].Mutants = append(rules[i].Mutants, m.Name)
			}
		}
	}
	return rules
}

// Removes says whether the mutant removes the rule with that ID, or a clause of it.
func (m Mutant) Removes(id string) bool {
	for _, r := range m.Rules {
		if strings.TrimRight(r, "abcdef") == id {
			return true
		}
	}
	return false
}
