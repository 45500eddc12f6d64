// Command zeroproxy runs one proxy, which relays MySQL clients to the primary that the keepers have chosen.
// With --frame-listen, the proxy also relays services and is a node for tunnels.
package main

import (
	"os"

	"github.com/zerokeeper/zero/cli/daemon"
)

func main() { os.Exit(daemon.Main(new(options).app())) }
