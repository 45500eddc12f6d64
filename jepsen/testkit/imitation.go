package testkit

import (
	"bytes"
	"io"
	"net"
	"regexp"
	"sync"
	"testing"
	"time"
)

// Imitation makes a server answer as a later release would. Each function changes the payload of a packet.
type Imitation struct {
	Request, Answer func(payload []byte) []byte
}

var readOnlyValue = regexp.MustCompile(`(?i)@@(global\.)?read_only\b`)

// MariaDB12 imitates a read_only that is OFF or else the given word: ON, NO_LOCK or NO_LOCK_NO_ADMIN.
func MariaDB12(word string) Imitation {
	return Imitation{
		Request: func(p []byte) []byte { return readOnlyValue.ReplaceAll(p, []byte("IF(${0},'"+word+"','OFF')")) },
		Answer: func(p []byte) []byte {
			if bytes.Equal(p, variableRow("read_only", "ON")) {
				return variableRow("read_only", word)
			}
			return p
		},
	}
}

var namedVariables = regexp.MustCompile(`(?s)^\x03SHOW GLOBAL VARIABLES WHERE Variable_name IN\s*(\(.*\))$`)

// WithVariables adds or replaces variables of MariaDB, for a SHOW GLOBAL VARIABLES with a list of names.
func WithVariables(values map[string]string) Imitation {
	query, added := "\x03SELECT * FROM (SELECT LOWER(VARIABLE_NAME) Variable_name, VARIABLE_VALUE Value FROM information_schema.GLOBAL_VARIABLES WHERE 1", ""
	for name, value := range values {
		query += " AND VARIABLE_NAME <> '" + name + "'"
		added += " UNION ALL SELECT '" + name + "', '" + value + "'"
	}
	query += added + ") v WHERE Variable_name IN ${1}"
	return Imitation{
		Request: func(p []byte) []byte { return namedVariables.ReplaceAll(p, []byte(query)) },
		Answer:  func(p []byte) []byte { return p },
	}
}

func variableRow(name, value string) []byte {
	row := append([]byte{byte(len(name))}, name...)
	return append(append(row, byte(len(value))), value...)
}

// Before listens on loopback until the test ends, and passes unencrypted sessions to a server's socket. It returns its address.
func (m Imitation) Before(t testing.TB, socket string) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var accepting, passing sync.WaitGroup
	var clients []net.Conn
	accepting.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.DialTimeout("unix", socket, time.Duration(DefaultPatience))
			if err != nil {
				client.Close() // as a server that is down
				continue
			}
			clients = append(clients, client)
			passing.Go(func() { passPackets(server, client, m.Request) })
			passing.Go(func() { passPackets(client, server, m.Answer) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		accepting.Wait()
		for _, c := range clients {
			c.Close()
		}
		passing.Wait()
	})
	return listener.Addr().String()
}

func passPackets(to, from net.Conn, change func([]byte) []byte) {
	defer to.Close()
	for {
		var header [4]byte
		if _, err := io.ReadFull(from, header[:]); err != nil {
			return
		}
		payload := make([]byte, int(header[0])|int(header[1])<<8|int(header[2])<<16)
		if _, err := io.ReadFull(from, payload); err != nil {
			return
		}
		payload = change(payload)
		n := len(payload)
		if _, err := to.Write(append([]byte{byte(n), byte(n >> 8), byte(n >> 16), header[3]}, payload...)); err != nil {
			return
		}
	}
}
