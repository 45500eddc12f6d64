package tcpalive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// mark prepares a socket before it connects.
func mark(_, address string, c syscall.RawConn) error {
	failed := c.Control(func(fd uintptr) {
		if to, bad := netip.ParseAddrPort(address); bad == nil && !to.Addr().IsLoopback() {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, markedMSS) // the connection works without it
		}
	})
	return errors.Join(failed, limitSilence(c, GiveUp))
}

// The structures and numbers of sock_diag(7).
type (
	socketID struct {
		port, peerPort [2]byte
		address, peer  [16]byte
		_              uint32
		cookie         [8]byte
	}
	diagRequest struct {
		unix.NlMsghdr
		family, protocol, extensions, _ uint8
		states                          uint32
		socketID
	}
	diagAnswer struct {
		family, _, _, _ uint8
		socketID
		_, unread, _, _, _ uint32
	}
)

const (
	established    = 1 // TCP_ESTABLISHED
	diagInfo       = 2 // INET_DIAG_INFO
	withTimestamps = 1 // TCPI_OPT_TIMESTAMPS
	timestampBytes = 12
)

func bytesOf[T any](v *T) []byte { return unsafe.Slice((*byte)(unsafe.Pointer(v)), unsafe.Sizeof(*v)) }

// Sockets lists the connections to a port of this network namespace. It needs no privilege.
func Sockets(port uint16) (list []Socket, err error) {
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		if list, err = appendSockets(list, family, port); err != nil {
			return nil, fmt.Errorf("list the connections to port %d: %w", port, err)
		}
	}
	return list, nil
}

func appendSockets(list []Socket, family uint8, port uint16) ([]Socket, error) {
	// The kernel prepares each part of its answer during the call before, so no read has to wait.
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	request := diagRequest{family: family, protocol: unix.IPPROTO_TCP, extensions: 1 << (diagInfo - 1), states: 1 << established}
	request.NlMsghdr = unix.NlMsghdr{Len: uint32(unsafe.Sizeof(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST | unix.NLM_F_DUMP}
	binary.BigEndian.PutUint16(request.port[:], port)
	if _, err := unix.Write(fd, bytesOf(&request)); err != nil {
		return nil, err
	}
	buffer := make([]byte, 32<<10)
	for {
		n, err := unix.Read(fd, buffer)
		if err != nil {
			return nil, err
		}
		messages, err := syscall.ParseNetlinkMessage(buffer[:n])
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if m.Header.Type != unix.NLMSG_DONE && m.Header.Type != unix.NLMSG_ERROR {
				list = append(list, socketOf(m.Data))
				continue
			}
			var code int32
			copy(bytesOf(&code), m.Data)
			if code < 0 {
				return nil, syscall.Errno(-code)
			}
			return list, nil
		}
	}
}

func socketOf(data []byte) Socket {
	var answer diagAnswer
	var info unix.TCPInfo
	for data = data[copy(bytesOf(&answer), data):]; len(data) >= unix.SizeofRtAttr; {
		var attribute unix.RtAttr
		copy(bytesOf(&attribute), data)
		size := min(max(int(attribute.Len), unix.SizeofRtAttr), len(data))
		if attribute.Type == diagInfo {
			copy(bytesOf(&info), data[unix.SizeofRtAttr:size])
		}
		data = data[min((size+3)&^3, len(data)):]
	}
	peer := netip.AddrFrom16(answer.peer).Unmap()
	if answer.family == unix.AF_INET {
		peer = netip.AddrFrom4([4]byte(answer.peer[:]))
	}
	mss := info.Snd_mss
	if info.Options&withTimestamps != 0 {
		mss += timestampBytes
	}
	return Socket{
		ID: binary.NativeEndian.Uint64(answer.cookie[:]), Peer: netip.AddrPortFrom(peer, binary.BigEndian.Uint16(answer.peerPort[:])),
		Local: answer.peer == answer.address || peer.IsLoopback(), Received: info.Segs_in, Unread: answer.unread,
		Marked: mss == markedMSS && info.Segs_in > 0, // 0: this kernel does not count
		Idle:   time.Duration(min(info.Last_data_recv, info.Last_data_sent)) * time.Millisecond,
	}
}
