package testkit

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
)

// DNS is a name server in this process. It opens no socket.
type DNS struct {
	count atomic.Int64
	names sync.Map // *Name by its first label
}

// InstallDNS replaces the process's name servers for good, so call it for a package's variable. /etc/hosts still counts.
func InstallDNS() *DNS {
	d := &DNS{}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go d.answer(server)
		return client, nil
	}}
	return d
}

// Name is a host name that only this process can resolve.
type Name struct {
	Host string
	now  atomic.Pointer[dnsReply]
}

type dnsReply struct {
	code  byte
	ips   []string
	hangs chan struct{} // closed at the next change
}

const (
	dnsNoSuchHost = 3
	dnsRefused    = 5
)

// Name returns a new name for some IPv4 addresses.
func (d *DNS) Name(ips ...string) *Name {
	label := fmt.Sprintf("host%d", d.count.Add(1))
	n := &Name{Host: label + ".invalid"}
	n.Move(ips...)
	d.names.Store(label, n)
	return n
}

// Move makes the name resolve to ips.
func (n *Name) Move(ips ...string) { n.set(dnsReply{ips: ips}) }

// Refuse answers the name's queries with REFUSED.
func (n *Name) Refuse() { n.set(dnsReply{code: dnsRefused}) }

// Delete answers them with NXDOMAIN.
func (n *Name) Delete() { n.set(dnsReply{code: dnsNoSuchHost}) }

// Hang holds them until the next change, which the test must make before it ends.
func (n *Name) Hang() { n.set(dnsReply{hangs: make(chan struct{})}) }

func (n *Name) set(r dnsReply) {
	if was := n.now.Swap(&r); was != nil && was.hangs != nil {
		close(was.hangs)
	}
}

// answer serves one query of Go's resolver, framed as over TCP.
func (d *DNS) answer(conn net.Conn) {
	const header, typeA = 12, 1
	defer conn.Close()
	var size uint16
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return
	}
	query := make([]byte, size)
	if _, err := io.ReadFull(conn, query); err != nil {
		return
	}
	reply := &dnsReply{code: dnsNoSuchHost}
	if n, known := d.names.Load(string(query[header+1:][:query[header]])); known {
		for reply = n.(*Name).now.Load(); reply.hangs != nil; reply = n.(*Name).now.Load() {
			<-reply.hangs
		}
	}
	end := header + strings.IndexByte(string(query[header:]), 0) + 5 // of the question: name, type and class
	out := append([]byte{query[0], query[1], 0x85, 0x80 | reply.code, 0, 1, 0, 0, 0, 0, 0, 0}, query[header:end]...)
	if query[end-3] == typeA {
		out[7] = byte(len(reply.ips))
		for _, ip := range reply.ips {
			out = append(append(out, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4), netip.MustParseAddr(ip).AsSlice()...)
		}
	}
	_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(out))), out...)) // the resolver may have given up
}
