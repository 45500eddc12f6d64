// Package verify drives the comparisons of a host group's definitions and rows, and judges their results.
//
// The leader orders one slice after another from the primary's agent, which keeps no state. The cursor enters the log once a
// minute and with each new verdict, so a new leader repeats about a minute of work at most.
//
// A replica has drifted only if a majority that includes the primary outvotes it. One that lacks rows of the primary is barred
// whatever the votes. Neither is rebuilt, because it may have the only good copy of other rows.
//
// Beside the runs, each host group has a watcher, which looks for writes that have bypassed the primary's binary log.
package verify
