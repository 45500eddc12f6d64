package agent

import "github.com/zerokeeper/zero/agent/internal/rolestate"

// Moved tells a stopped agent's data directory that its server, known there by one of former, has that address now.
func Moved(dataDir, address string, former []string) error {
	return rolestate.Move(dataDir, address, former)
}
