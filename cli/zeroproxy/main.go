// Command zeroproxy runs one proxy, which relays MySQL clients to the primary that the keepers have chosen.
// With --frame-listen, the proxy also relays services and is a node for tunnels.
package main

import (
	"fmt"
	"os"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/reload"
)

func main() {
	process, err := reload.Begin()
	if err != nil {
		fmt.Fprintln(os.Stderr, "zeroproxy:", err)
		os.Exit(daemon.ExitFailed)
	}
	os.Exit(process.End(daemon.Main((&options{process: process}).app())))
}
