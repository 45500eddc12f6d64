// Package switching moves a host group's writes to another server: in a planned switch, or in a failover.
//
// [Switches] takes the requests and runs one driver for each open switch. The driver is a loop over the switch's record. The
// [Survey] judges servers by their heartbeats, and changes nothing.
//
//	start here             switches.go, needs.go, driver.go (the loop)
//	starting a switch      requests.go, dryrun.go, detector.go (automatic failover), maintenance.go, refusals.go
//	is the primary gone?   evidence.go
//	the steps, in order    step_preflight.go, step_voting.go, step_stopping.go, step_fencing.go, step_catching_up*.go,
//	                       step_promoting.go, step_switching.go, step_recovering.go, step_repointing.go, step_rolling_back.go
//	the preflight's rules  preflight_*.go, failover_obstacles.go (predicts them)
//	choosing the primary   package eligibility (who may, and who is best), successors.go (planned switches), and for failovers:
//	                       candidate_choice.go (no write is lost), candidate_ranking.go, candidates.go, errant_servers.go,
//	                       ignored_servers.go, joining_replicas.go, high_water_marks.go
//	demotion, promotion    role_requests.go, preflight_role.go, role_positions.go; the same steps, but the primary stays
//	orders                 orders.go, overlap.go, silent_peers.go, failsafe_promises.go
package switching
