// Package sites has "zeroctl site", which gives a host group a source or a second site, and moves the right to write.
//
// The keepers plan and do the work, so it outlasts the command. The command adds what belongs to the proxies' configuration,
// and a repeated command completes that.
package sites
