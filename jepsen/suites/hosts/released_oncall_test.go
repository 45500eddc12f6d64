package hosts

import (
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
)

// storeOnCall has a release store a dynamic and a pending setting, and a receiver. check requires all three to be in force
// after the servers have restarted.
func (y *year) storeOnCall() (check func()) {
	in := &inbox{year: y, posts: map[string][]string{}}
	listener, err := net.Listen("tcp", "10.0.0.254:0")
	y.must(err)
	web := &httptest.Server{Listener: listener, Config: &http.Server{Handler: in}}
	web.Start()
	y.Cleanup(web.Close)
	y.on("db1", "zeroctl notify add slack "+web.URL+"/"+inboxToken+"/slack")
	y.on("db1", "zeroctl group set orders max_connections=321 thread_stack=2M")
	return func() {
		for _, host := range threeServers {
			y.prints(host, y.serverName()+" -Ne 'SELECT @@max_connections, @@thread_stack'", "321\t2097152")
		}
		before := in.posted("slack", "Test")
		y.on("db2", "zeroctl notify test slack")
		if in.posted("slack", "Test") == before {
			y.Error("the release's receiver got no message")
		}
	}
}

// amidRotation leaves a rotation of passwords open, with some agents on the old ones. The event must reboot the hosts,
// and that same rotation must then end by itself.
func (y *year) amidRotation(event func()) {
	const file = "/etc/zero/agent.password"
	held := []string{"db3"}
	if y.mysql { // agents with different passwords refuse to clone each other, and status warns of that
		held = y.hosts
	}
	y.rotates(func() {
		y.everywhere("cp " + file + " former.password")
		for _, host := range held {
			y.on(host, "mount --bind -o ro "+file+" "+file) // its agent cannot replace a mount point
		}
		y.on("db1", "zeroctl secret rotate --wait 0 || [ $? = 5 ]")
		y.comesToPass("db1", `zeroctl secret show orders.agent >drawn.password && ! grep -qxFf former.password drawn.password`)
		for _, host := range y.hosts {
			if !slices.Contains(held, host) {
				y.comesToPass(host, "! cmp -s former.password "+file)
			}
		}
		y.comesToPass("db1", "{ zeroctl secret rotate --wait 1s || [ $? = 5 ]; } | grep 'Waiting for db3'")
		event()
		for _, host := range y.hosts {
			y.comesToPass(host, "{ "+y.serverName()+" -e 'DO 1' -uzero_agent -p$(cat former.password) 2>&1 || true; } | grep 'Access denied'")
		}
		y.on("db1", "grep -qxFf drawn.password "+file)
	})
}
