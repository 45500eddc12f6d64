package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"net"
	"sync"
)

// A request has messageSize bytes. Its first byte tells the target what to do.
const (
	askEcho  = 'e' // send the request back
	askOnce  = 'o' // send the request back and close
	askFlood = 'f' // send until the connection breaks

	messageSize = 64
	blockSize   = 256 << 10

	tlsHandshake = 0x16
	tlsHeader    = 5
)

// serveTarget is the server at the end of every route.
func serveTarget(ctx context.Context, ln net.Listener) {
	block := make([]byte, blockSize)
	serve(ctx, ln, func(c net.Conn) { answer(c, block) })
}

// serve returns when ctx and all connections have ended.
func serve(ctx context.Context, ln net.Listener, handle func(net.Conn)) {
	var conns sync.WaitGroup
	defer conns.Wait()
	defer context.AfterFunc(ctx, func() { ln.Close() })()
	for {
		c, err := ln.Accept()
		if err != nil {
			return
		}
		conns.Go(func() {
			defer c.Close()
			defer context.AfterFunc(ctx, func() { c.Close() })()
			handle(c)
		})
	}
}

// answer serves one connection. The load's side reports failures.
func answer(c net.Conn, block []byte) {
	r := bufio.NewReaderSize(c, 512)
	for {
		request, err := r.Peek(messageSize)
		if err != nil {
			return
		}
		size, kind := messageSize, request[0]
		switch kind {
		case tlsHandshake: // the ClientHello that chose the route
			size = tlsHeader + int(binary.BigEndian.Uint16(request[3:]))
		case askFlood:
			for err == nil {
				_, err = c.Write(block)
			}
		default:
			_, err = c.Write(request)
		}
		if err != nil || kind == askOnce {
			return
		}
		if _, err := r.Discard(size); err != nil {
			return
		}
	}
}
