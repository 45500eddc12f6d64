package serviceaddress

import (
	"errors"
	"net"
	"net/netip"
	"runtime"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestPromptResetsOnlyForgottenConnections(t *testing.T) {
	runtime.LockOSThread() // for good: the thread ends with the test, and its network with it
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Skipf("NOT TESTED: a network namespace needs root: %v", err)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err := ipCommand("link", "set", "lo", "up")
	must(err)
	config := net.ListenConfig{KeepAlive: -1}
	config.SetMultipathTCP(false)
	ln, err := config.Listen(t.Context(), "tcp", ":3306")
	must(err)
	defer ln.Close()
	local, err := localIPs()
	must(err)
	for _, ip := range local {
		t.Log(ip)
		connect := func() (client, server net.Conn) {
			client, err := (&net.Dialer{KeepAlive: -1}).Dial("tcp", netip.AddrPortFrom(ip, serverPort).String())
			must(err)
			server, err = ln.Accept()
			must(errors.Join(err, client.SetDeadline(time.Now().Add(time.Minute))))
			t.Cleanup(func() { _, _ = client.Close(), server.Close() })
			return client, server
		}
		waiting, forgotten := connect()
		working, known := connect()
		var b usage
		must(b.watch(netip.AddrPortFrom(ip, 6033), true, true))
		if b.bypass != ip.String() || b.unused {
			t.Errorf("the client of the server's port is %q, and the address is unused: %t", b.bypass, b.unused)
		}

		s := stranded{}
		must(s.note(ip))
		must(control(forgotten.(*net.TCPConn), func(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_REPAIR, 1) }))
		must(forgotten.Close()) // it sends nothing in that mode
		for len(s) > 0 {
			must(s.prompt(ip))
		}
		if _, err := waiting.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the waiting client got %v", err)
		}
		_, err = known.Write([]byte{1})
		must(err)
		_, err = working.Read(make([]byte, 1))
		must(err)
	}
}
