// Command zerokeeper runs one keeper: a member of the Raft group that stores the fleet's state.
//
// It uses the exit codes of package daemon, and 74 when the disk hangs. A restart helps once the disk responds.
package main

import (
	"os"

	"github.com/zerokeeper/zero/cli/daemon"
)

func main() {
	o := &options{end: processEnd{exit: os.Exit}}
	os.Exit(o.end.code(daemon.Main(o.app())))
}
