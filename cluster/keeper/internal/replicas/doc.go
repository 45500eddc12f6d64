// Package replicas knows which servers may have acknowledged a write, and how much each has received.
// It keeps that in each host group's record, from the agents' heartbeats. A failover reads it to prove that it loses nothing.
//
//	record.go              the loop that changes a group's record
//	membership.go          when a replica joins and leaves (R17, R20)
//	lost.go, drop.go       dead replicas, and an operator's drop-replica
//	departure.go           when a replica that is apart has left (R30)
//	hands_off.go           an operator's hands-off and relax-zones
//	degraded.go            when semi-sync goes off and on again (R20)
//	alone.go               what write_alone adds to that (R44)
//	high_water_marks.go    the most that each replica ever received (R27)
//	strangers.go           servers outside the record that acknowledge (R28)
//	restart*.go, reopen.go whether a restarted primary may open (R29)
package replicas
