package link

import (
	"crypto/tls"
	"net"
	"time"
)

// KeepAlive detects a vanished client within about 30 s.
var KeepAlive = net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 4}

// socketOf returns the socket below TLS and compression.
func socketOf(nc net.Conn) (_ net.Conn, encrypted bool) {
	for {
		layer, ok := nc.(interface{ NetConn() net.Conn })
		if !ok {
			return nc, encrypted
		}
		if _, ok := nc.(*tls.Conn); ok {
			encrypted = true
		}
		nc = layer.NetConn()
	}
}
