package tcpalive

import (
	"net"
	"slices"
	"testing"
)

// TestListerEqualsASearch: connections come, receive and go between the calls.
func TestListerEqualsASearch(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer listener.Close()
	port := uint16(listener.Addr().(*net.TCPAddr).Port)
	connect := func() (client, server net.Conn) {
		client, err := net.Dial("tcp", listener.Addr().String())
		must(err)
		server, err = listener.Accept()
		must(err)
		t.Cleanup(func() { client.Close(); server.Close() })
		return client, server
	}
	var l Lister
	compare := func(what string, accepted bool, want int) {
		t.Helper()
		if !accepted { // other programs' connections must not cause a search
			l.accepted = passiveOpens()
		}
		got, err := l.Sockets(port)
		must(err)
		searched, err := Sockets(port)
		must(err)
		same := func(a Socket) bool {
			return slices.ContainsFunc(searched, func(b Socket) bool { return a.ID == b.ID && a.Peer == b.Peer && a.Received == b.Received })
		}
		if len(got) != want || len(searched) != want || slices.ContainsFunc(got, func(s Socket) bool { return !same(s) }) {
			t.Errorf("%s: %+v, and a search finds %+v", what, got, searched)
		}
	}
	client, server := connect()
	compare("the first call", true, 1)
	_, second := connect()
	compare("a new connection", true, 2)
	_, err = client.Write([]byte{1})
	must(err)
	_, err = server.Read(make([]byte, 1))
	must(err)
	compare("data", false, 2)
	must(second.(*net.TCPConn).SetLinger(0))
	must(second.Close())
	compare("a reset", false, 1)
	must(server.Close())
	compare("a closed connection", false, 0)
}
