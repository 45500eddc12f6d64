// Package crashes keeps the exit status and the end of the error log of a server's last crashes.
//
// Only the server's parent learns how it ended, so systemd or zeroagent supervise calls Record. That needs no running agent,
// and no part of a failover waits for it. The agent reports each record to the keepers without the log, which can hold
// statements and passwords, and which leaves the host only when an operator asks.
//
// A record is an api.Crash as JSON in the directory crashes. Its name is the time in Unix nanoseconds, with .new until the
// keepers have its event, and with .json afterwards. A file with .kill has the time of one of zero's own kills as its name,
// and the reason as its text. It explains the next record.
package crashes
