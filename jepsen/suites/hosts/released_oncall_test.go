package hosts

import (
	"net"
	"net/http"
	"net/http/httptest"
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

// amidRotation leaves a rotation of passwords open, with db1 on the new ones and db3 on the old. The event must reboot db3,
// and that same rotation must then end by itself.
func (y *year) amidRotation(event func()) {
	const file = "/etc/zero/agent.password"
	y.rotates(func() {
		y.everywhere("cp " + file + " former.password")
		y.on("db3", "mount --bind -o ro "+file+" "+file) // its agent cannot replace a mount point
		y.on("db1", "zeroctl secret rotate --wait 0 || [ $? = 5 ]")
		y.comesToPass("db1", "! cmp -s former.password "+file)
		y.comesToPass("db1", "{ zeroctl secret rotate --wait 1s || [ $? = 5 ]; } | grep 'Waiting for db3'")
		y.on("db1", "cp "+file+" drawn.password")
		event()
		for _, host := range y.hosts {
			y.comesToPass(host, "{ "+y.serverName()+" -e 'DO 1' -uzero_agent -p$(cat former.password) 2>&1 || true; } | grep 'Access denied'")
		}
		y.on("db1", "cmp drawn.password "+file)
	})
}
