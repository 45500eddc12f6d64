// Package rehearsal tries, without harm, what a keeper needs once it leads: its disk and its hooks.
//
// Every keeper runs these checks, because any follower may become the leader. The leader collects the results, and turns them into
// findings.
package rehearsal
