package main

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// routerConf makes MySQL Router pass the server's TLS through, as HAProxy does.
const routerConf = `[DEFAULT]
plugin_folder=%[1]s/usr/lib/mysqlrouter/plugin
logging_folder=%[2]s
runtime_folder=%[2]s
data_folder=%[2]s
max_total_connections=2000
[routing:plain]
bind_address=127.0.0.1
bind_port=%[3]d
destinations=%[4]s
routing_strategy=first-available
protocol=classic
client_ssl_mode=PASSTHROUGH
server_ssl_mode=AS_CLIENT
`

// startRouter runs the MySQL Router that is unpacked in root, with the libraries of its own suite of Debian.
func startRouter(ctx context.Context, f *fleet.Fleet, root, server string) (way, error) {
	loaders, err := filepath.Glob(filepath.Join(root, "usr/lib/*-linux-gnu/ld-linux-*.so.*"))
	if err != nil || len(loaders) == 0 {
		return way{}, fmt.Errorf("%s has no unpacked mysql-router: run make bench-mysql", root)
	}
	ports, err := f.FreePorts(1)
	if err != nil {
		return way{}, err
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0]))
	libraries := []string{filepath.Dir(loaders[0]), root + "/usr/lib/mysql-router", root + "/usr/lib/mysqlrouter/plugin"}
	pid, err := gauge.StartPeer(ctx, f, router, addr, fmt.Sprintf(routerConf, root, f.Dir(), ports[0], server),
		loaders[0], "--library-path", strings.Join(libraries, ":"), root+"/usr/bin/mysqlrouter", "-c")
	return way{name: router, addr: addr, pid: pid}, err
}
