// Package status is "zeroctl status". It joins the leader's findings with what each keeper tells this host, for the
// console and the debug bundle too.
package status
