// Package stage is the standard installation, put together from package fleet's parts for the demo and the tests.
// A stage has keepers, proxies, a MariaDB primary with replicas, their agents, and one host group with an application account.
//
// The setup takes an operator's steps, so it meets an operator's problems: zeroagent init --print-sql, plain SQL, zeroctl config push and password files.
// The cooldown is one second and the drain timeout two, to keep the demo short.
//
// A stage is ready once the agents' directories are as old as a failsafe promise.
// Until then a new agent refuses to prepare (R16), and the first switch would hold writes that long.
package stage
