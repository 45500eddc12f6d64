// Package daemon is the framework of zerokeeper, zeroproxy and zeroagent: settings, log, HTTP port, signals,
// readiness, service manager and exit codes. Each daemon defines an App, and Main runs it.
//
// # Life cycle
//
//	settings read and checked → log → HTTP port open → App.Run
//	Env.Ready(true)   /readyz 200, READY=1 to systemd
//	SIGTERM, SIGINT   /readyz 503, STOPPING=1, the context of App.Run ends
//	App.Run returns   HTTP port closed, exit
//
// A second SIGTERM or SIGINT exits at once; so does the end of
// --shutdown-timeout. SIGUSR1 makes the log one level more verbose and SIGUSR2
// one level less.
//
// # The HTTP port
//
//	/livez /readyz   named checks; ?verbose lists them, ?exclude=NAME leaves one out
//	/metrics         Prometheus
//	/version         JSON
//	/loglevel        GET; PUT ?level=debug, from this host only
//	/debug/pprof/    with --pprof
//
// A daemon adds handlers to Env.HTTP. If a built-in pattern also matches a request, the longer pattern wins.
// The daemon's pattern wins a tie.
//
// One port serves plain and, with --http-tls-cert, TLS. With --http-token-ref every path but the probes needs a token.
//
// # Exit codes
//
//	0      stopped on request
//	1      failed; a restart may help
//	64     flags, environment or settings file are wrong
//	74     zerokeeper only: its disk hung; restart it
//	78     failed in a way that a restart cannot fix (ErrNoRestart)
//	128+n  a second signal n ended it
//
// # Invariants
//
//   - Nothing is bound and nothing is written before the settings were checked.
//   - Every wait of the shutdown is bounded.
//   - The process answers /livez as long as it runs.
package daemon
