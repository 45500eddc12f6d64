// Package agents is "zeroctl agent": it lists the agents, and asks one for its host's load or its server's binary log
// position.
package agents
