package testkit

import "os"

const (
	// ReportSpeeds names the variable of the environment with which MissedSpeed fails no test.
	ReportSpeeds = "ZERO_REPORT_SPEEDS"
	// MissedSpeedMark begins the message of MissedSpeed.
	MissedSpeedMark = "MISSED SPEED:"
)

// MissedSpeed fails a measurement. Under make due it only logs, because the ledger tells a slow row from a failed one.
func MissedSpeed(t TB, format string, args ...any) {
	t.Helper()
	report := t.Errorf
	if os.Getenv(ReportSpeeds) != "" {
		report = t.Logf
	}
	report(MissedSpeedMark+" "+format, args...)
}
