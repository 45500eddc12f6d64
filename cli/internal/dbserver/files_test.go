package dbserver

import (
	"crypto/tls"
	"os"
	"strings"
	"testing"
)

func newCA(t *testing.T) Authority {
	t.Helper()
	text, err := NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	ca, err := ParseAuthority(text)
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// A server that has left one fleet has log_bin only through zero's file, and would forget its GTIDs without it.
func TestSecondFleetKeepsEarlierOptions(t *testing.T) {
	ca := newCA(t)
	s := &Server{
		Found:   Facts{Variables: Variables{"version": "10.11.18-MariaDB", "bind_address": "127.0.0.1"}},
		Process: Process{OptionDir: t.TempDir(), GID: os.Getgid()}, IP: "192.0.2.1", ServerID: "7", Domain: "0",
	}
	if err := s.WriteReplication(&ca); err != nil {
		t.Fatal(err)
	}
	s.Found.Variables["log_bin"], s.Found.Variables["bind_address"], s.ServerID = "ON", "0.0.0.0", "8"
	if err := s.WriteReplication(nil); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(s.ReplicationFile())
	if err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]int{"log_bin = binlog": 1, "bind_address = 0.0.0.0": 1, "ssl_cert": 1, "server_id = 8": 1, "server_id = 7": 0, "read_only": 0} {
		if got := strings.Count(string(text), line); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", line, got, want, text)
		}
	}

	pair, err := tls.LoadX509KeyPair(s.file(certificateFile), s.file(keyFile))
	if err != nil {
		t.Fatal(err)
	}
	server := Peer{Certificate: pair.Leaf}
	got := [...]Protection{ca.Protection([]Peer{server}), newCA(t).Protection([]Peer{server}), ca.Protection([]Peer{server, {}})}
	if want := [...]Protection{Verified, Encrypted, Clear}; got != want {
		t.Errorf("under its CA, another CA, and beside a server without TLS: %v, want %v", got, want)
	}
}

func TestOnlySocket(t *testing.T) {
	listening := func(paths ...string) (table string) {
		for _, path := range paths {
			table += "0000: 00000002 00000000 00010000 0001 01 123 " + path + "\n"
		}
		return table
	}
	others := listening("/run/mysqld/mysqlx.sock", "@mariadb", "/run/mysqld/mysqld.sock-extra", "/run/zeroproxy/mysql.sock", "/run/dbus/socket")
	for table, want := range map[string]string{
		others: "", others + listening("/srv/mysql/s"): "/srv/mysql/s", listening("/tmp/mysql.sock", "/run/mysqld/mysqld.sock"): "",
	} {
		if got, err := onlySocket(table); got != want || (err != nil) != (want == "") {
			t.Errorf("%sgives %q, %v; want %q", table, got, err, want)
		}
	}
}
