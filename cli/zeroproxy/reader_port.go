package main

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"sync"

	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/proxy/mysql"
)

const (
	defaultReaderPort = "6034"
	noReaderPort      = "none"
)

// readerAddress returns where the reader port listens, or "" for nowhere.
func (o *options) readerAddress() string {
	host, port, _ := net.SplitHostPort(o.mysql) // validate has checked it
	ip, _ := netip.ParseAddr(host)
	oneOfSeveral := (ip.IsLoopback() || host == "localhost") && port != "6033" && port != "3306" // they would compete for the default
	switch {
	case o.mysqlReader == noReaderPort, o.mysqlReader == "" && (oneOfSeveral || port == defaultReaderPort):
		return ""
	case o.mysqlReader == "":
		return net.JoinHostPort(host, defaultReaderPort)
	}
	return o.mysqlReader
}

// readerPort takes read-only sessions. The proxy serves its other ports whether or not this one opens.
type readerPort struct {
	port reload.Port

	mu     sync.Mutex
	number int // 0: closed
	fault  error
}

// readerState is proxy.Config.ReaderPort.
func (o *options) readerState() (int, error) {
	o.reader.mu.Lock()
	defer o.reader.mu.Unlock()
	return o.reader.number, errors.Join(o.reader.fault, o.address.ReaderFault())
}

// keepReaderPort opens or closes the port. Its sessions last until ctx ends.
func (o *options) keepReaderPort(ctx context.Context, server *mysql.Server, wanted bool) {
	address, number := o.readerAddress(), 0
	var fault error
	if wanted && address != "" {
		fault = o.reader.port.Open(o.process, "mysql-reader "+address, func() (net.Listener, error) { return listenTCP(ctx, address) }, func(ln net.Listener) {
			_ = server.ServeReaders(ctx, o.restrict(address, o.address.Watch(ln))) // it ends only with its listener
		})
		if fault == nil {
			_, port, _ := net.SplitHostPort(address)
			number, _ = strconv.Atoi(port) // a service's name stays unknown
		}
	} else {
		o.reader.port.Close(o.process)
	}
	o.reader.mu.Lock()
	defer o.reader.mu.Unlock()
	o.reader.number, o.reader.fault = number, fault
}
