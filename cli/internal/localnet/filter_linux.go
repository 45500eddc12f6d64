package localnet

import (
	"encoding/binary"
	"errors"
	"math"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// ipHeader is SKF_NET_OFF, the offset at which a socket's filter finds the IP header.
const ipHeader = 1<<32 - 0x100000

func attachFilter(ln net.Listener, served Networks) error {
	socket, ok := ln.(syscall.Conn)
	if !ok {
		return errors.ErrUnsupported
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	program := filterOf(served)
	var refused error
	err = raw.Control(func(fd uintptr) {
		refused = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
	})
	return errors.Join(err, refused)
}

// filterOf passes the packets whose destination is in one of the networks.
func filterOf(served Networks) (program []unix.SockFilter) {
	type word struct{ offset, mask, want uint32 } // of the IP header
	for _, network := range served {
		version, destination := uint32(4), 16
		if network.Addr().Is6() {
			version, destination = 6, 24
		}
		words := []word{{0, 0xf << 28, version << 28}}
		ip, mask := network.Addr().AsSlice(), net.CIDRMask(network.Bits(), network.Addr().BitLen())
		for i := 0; 8*i < network.Bits(); i += 4 {
			words = append(words, word{uint32(destination + i), binary.BigEndian.Uint32(mask[i:]), binary.BigEndian.Uint32(ip[i:])})
		}
		for i, w := range words {
			toNextNetwork := uint8(3*(len(words)-1-i) + 1)
			program = append(program,
				unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: ipHeader + w.offset},
				unix.SockFilter{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: w.mask},
				unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: w.want, Jf: toNextNetwork})
		}
		program = append(program, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: math.MaxUint32})
	}
	return append(program, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K})
}
