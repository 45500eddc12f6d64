package main

import (
	"context"
	"io"
	"net"
	"os"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
)

// spliceCommand makes this program the simplest relay that splices. Its file holds the relay's and the target's address.
const spliceCommand = "splice"

func (s *scene) splice(ctx context.Context) (route, error) {
	self, err := os.Executable()
	if err != nil {
		return route{}, err
	}
	ports, err := s.fleet.FreePorts(1)
	if err != nil {
		return route{}, err
	}
	addr := loopback(ports[0])
	pid, err := gauge.StartPeer(ctx, s.fleet, "splice", addr, addr+" "+s.target.String(), self, spliceCommand)
	return route{addr: addr, pids: []int{pid}}, err
}

// runSplice returns only with an error. The load reports the failures of single connections.
func runSplice(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	own, far, _ := strings.Cut(string(text), " ")
	ln, err := net.Listen("tcp", own)
	if err != nil {
		return err
	}
	serve(context.Background(), ln, func(c net.Conn) {
		target, err := net.Dial("tcp", far)
		if err != nil {
			return
		}
		var up sync.WaitGroup
		up.Go(func() { io.Copy(target, c); target.Close() })
		io.Copy(c, target)
		c.Close()
		up.Wait()
	})
	return net.ErrClosed
}
