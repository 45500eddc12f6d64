// Package monitoring holds only tests. They check the alert rules, the dashboard
// and docs/operate/monitoring.md and docs/reference/metrics.md against a real Prometheus that scrapes a real fleet.
//
// `make deps` installs Prometheus. Without it the tests are skipped, except in CI, where they fail.
package monitoring
