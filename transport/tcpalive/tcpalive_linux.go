package tcpalive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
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
		family, state, _, _ uint8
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
func Sockets(port uint16) ([]Socket, error) { return new(Lister).Sockets(port) }

// fewSockets is the most connections that a Lister asks for one by one.
const fewSockets = 64

// Lister is [Sockets] for repeated calls. A search reads the kernel's whole table of connections, which takes milliseconds even if that
// is empty. So a Lister asks for the connections that it knows, until the host accepts another. One goroutine uses it.
type Lister struct {
	port     uint16
	accepted string // the kernel's count at the last search; empty: unknown
	known    []diagAnswer
}

// Sockets lists the connections to a port.
func (l *Lister) Sockets(port uint16) (list []Socket, _ error) {
	accepted := passiveOpens() // first, so that the search covers them
	var requests []diagRequest
	if accepted != "" && accepted == l.accepted && port == l.port && len(l.known) <= fewSockets {
		for _, known := range l.known {
			requests = append(requests, requestFor(known.family, known.socketID, 0))
		}
	} else {
		var id socketID
		binary.BigEndian.PutUint16(id.port[:], port)
		requests = []diagRequest{requestFor(unix.AF_INET, id, unix.NLM_F_DUMP), requestFor(unix.AF_INET6, id, unix.NLM_F_DUMP)}
	}
	var known []diagAnswer
	err := ask(requests, func(data []byte) {
		var answer diagAnswer
		copy(bytesOf(&answer), data)
		if answer.state == established {
			list, known = append(list, socketOf(data)), append(known, answer)
		}
	})
	if err != nil {
		*l = Lister{}
		return nil, fmt.Errorf("list the connections to port %d: %w", port, err)
	}
	*l = Lister{port, accepted, known}
	return list, nil
}

// passiveOpens returns how many connections this network namespace has accepted, or nothing.
func passiveOpens() string {
	text, err := os.ReadFile("/proc/net/snmp")
	_, table, found := strings.Cut(string(text), "\nTcp:")
	lines := strings.SplitN(table, "\n", 3)
	if err != nil || !found || len(lines) < 2 {
		return ""
	}
	names, values := strings.Fields(lines[0]), strings.Fields(strings.TrimPrefix(lines[1], "Tcp:"))
	if i := slices.Index(names, "PassiveOpens"); i >= 0 && i < len(values) && values[i] != "0" { // 0: this kernel may not count
		return values[i]
	}
	return ""
}

func requestFor(family uint8, id socketID, flags uint16) diagRequest {
	request := diagRequest{family: family, protocol: unix.IPPROTO_TCP, extensions: 1 << (diagInfo - 1), states: 1 << established, socketID: id}
	request.NlMsghdr = unix.NlMsghdr{Len: uint32(unsafe.Sizeof(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST | flags}
	return request
}

// ask gives found each socket in the kernel's answers. A socket that is gone is no error.
func ask(requests []diagRequest, found func(data []byte)) error {
	// The kernel prepares each part of its answer during the call before, so no read has to wait.
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	buffer := make([]byte, 32<<10)
	for _, request := range requests {
		if _, err := unix.Write(fd, bytesOf(&request)); err != nil {
			return err
		}
		single := request.Flags&unix.NLM_F_DUMP == 0
		err := readAnswer(fd, buffer, single, found)
		if gone := single && (errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ESTALE)); err != nil && !gone {
			return err
		}
	}
	return nil
}

// readAnswer reads one socket, or all until the kernel's last message.
func readAnswer(fd int, buffer []byte, single bool, found func(data []byte)) error {
	for {
		n, err := unix.Read(fd, buffer)
		if err != nil {
			return err
		}
		messages, err := syscall.ParseNetlinkMessage(buffer[:n])
		if err != nil {
			return err
		}
		for _, m := range messages {
			if m.Header.Type != unix.NLMSG_DONE && m.Header.Type != unix.NLMSG_ERROR {
				found(m.Data)
				continue
			}
			var code int32
			copy(bytesOf(&code), m.Data)
			if code < 0 {
				return syscall.Errno(-code)
			}
			return nil
		}
		if single {
			return nil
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
