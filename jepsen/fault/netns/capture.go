package netns

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

const (
	captureBuffer = 256 << 20 // bytes of packets that may wait for the reader
	largestPacket = 1 << 16   // a veth passes segments unsplit
	// captureIdle is how long the reader waits for a packet before it asks whether the capture has ended.
	captureIdle = 50_000 // microseconds
)

// Segment is the payload of one TCP packet.
type Segment struct {
	From, To netip.AddrPort
	Data     []byte // valid only during the call that gets it
}

// Capture reads the packets that enter a bridge.
type Capture struct {
	socket int
	ending atomic.Bool
	ended  chan error
}

// Capture calls see for each TCP payload between two places, in the order of arrival and on one goroutine, until Close.
// The socket lies in the bridge's own namespace, so it sees no other network.
func (b *Bridge) Capture(see func(Segment)) (*Capture, error) {
	c := &Capture{ended: make(chan error, 1)}
	if err := within(b.space, c.open); err != nil {
		return nil, fmt.Errorf("capture the bridge: %w", err)
	}
	go func() { c.ended <- c.read(see) }()
	return c, nil
}

func (c *Capture) open() (err error) {
	everyProtocol := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))
	if c.socket, err = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, int(everyProtocol)); err != nil {
		return err
	}
	err = errors.Join(
		unix.SetsockoptInt(c.socket, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, captureBuffer),
		unix.SetsockoptTimeval(c.socket, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Usec: captureIdle}),
		unix.SetsockoptInt(c.socket, unix.SOL_PACKET, unix.PACKET_IGNORE_OUTGOING, 1), // each packet also leaves by another port
	)
	if err != nil {
		return errors.Join(err, unix.Close(c.socket))
	}
	return nil
}

// read ends once Close was called and no packet waits.
func (c *Capture) read(see func(Segment)) error {
	buffer := make([]byte, largestPacket)
	for {
		flags := 0
		if c.ending.Load() {
			flags = unix.MSG_DONTWAIT
		}
		n, _, err := unix.Recvfrom(c.socket, buffer, flags)
		switch {
		case errors.Is(err, unix.EAGAIN) && flags != 0:
			return nil
		case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
		case err != nil:
			return err
		default:
			if s, ok := segmentOf(buffer[:n]); ok {
				see(s)
			}
		}
	}
}

func segmentOf(b []byte) (Segment, bool) {
	p, ok := parsePacket(b)
	if !ok {
		return Segment{}, false
	}
	header, data := p.tcp()
	if len(data) == 0 {
		return Segment{}, false
	}
	return Segment{
		From: netip.AddrPortFrom(netip.AddrFrom4([4]byte(p[12:16])), binary.BigEndian.Uint16(header)),
		To:   netip.AddrPortFrom(p.destination(), binary.BigEndian.Uint16(header[2:])),
		Data: data,
	}, true
}

// Close delivers the packets that still wait, and ends the capture. It fails if the capture has missed a packet. Call it once.
func (c *Capture) Close() error {
	c.ending.Store(true)
	err := <-c.ended
	counts, unknown := unix.GetsockoptTpacketStats(c.socket, unix.SOL_PACKET, unix.PACKET_STATISTICS)
	if unknown == nil && counts.Drops > 0 {
		unknown = fmt.Errorf("%d of %d packets were missed", counts.Drops, counts.Packets)
	}
	if err = errors.Join(err, unknown, unix.Close(c.socket)); err != nil {
		return fmt.Errorf("capture the bridge: %w", err)
	}
	return nil
}
