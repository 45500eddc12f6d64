package core

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"
)

// Protocol constants. COM_BINLOG_DUMP carries command, position, flags, server_id and file.
const (
	comBinlogDump = 0x12
	dumpNonBlock  = 1 // the dump ends at the end of the binary log
	capabilityTLS = 1 << 11

	packetHeader  = 4               // length, 3 bytes, and sequence number
	sslRequest    = 32              // payload bytes; the prefix of every login
	maxLoginReply = 1 << 16         // bytes; a login's answers are a hundred or so
	firstOfError  = 0xff            // first byte of an error packet
	firstOfEnd    = 0xfe            // first byte of a dump's last packet
	dumpPackets   = 2               // the file's name and its first event
	OwnDumpID     = uint32(1) << 31 // flipped in the dump's server_id, to differ from the replica's
	maxErrorText  = 1024            // bytes of a server's error that are kept
)

// dumpWake is many times the response time of a live source.
const dumpWake = 200 * time.Millisecond

// DumpConn lets the driver log in and then requests a dump, which the driver cannot do. dumpConn handles TLS below the
// driver, which also cannot verify a certificate by the password. So the driver's login runs one sequence number behind
// the wire.
type DumpConn struct {
	net.Conn            // raw; any goroutine may close it or set deadlines
	rw       net.Conn   // Conn, or TLS over Conn
	tls      *tlsClient // nil: clear text
	password string
	greeting greeting
	wrote    bool         // the login was sent
	behind   bool         // the driver's sequence numbers are one behind, until the login's OK
	in       bytes.Reader // rest of a renumbered packet
	fault    error        // of TLS, which ended the login
}

func newDumpConn(conn net.Conn, t *tlsClient, password string) *DumpConn {
	d := &DumpConn{Conn: conn, tls: t, password: password}
	d.rw = &greetedConn{Conn: conn, tell: func(g greeting) { d.greeting = g }}
	return d
}

// Write sends one whole packet of the driver. The first packet is the login.
func (d *DumpConn) Write(p []byte) (int, error) {
	first := !d.wrote && d.tls != nil && (d.greeting.tls || !d.tls.optional)
	d.wrote = true
	if !first && !d.behind {
		return d.rw.Write(p)
	}
	if len(p) < packetHeader {
		return 0, fmt.Errorf("a packet of %d bytes", len(p))
	}
	p = bytes.Clone(p)
	if first {
		if err := d.secure(p); err != nil {
			_ = d.Close() // nothing may follow in clear text
			return 0, d.failed(err)
		}
	}
	p[3]++
	n, err := d.rw.Write(p)
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
		// TLS 1.3 refuses a certificate after the handshake. The alert is waiting if the server closed before this write.
		if _, alert := d.rw.Read(make([]byte, 1)); alert != nil {
			_ = d.failed(alert) // the caller gets the write's error
		}
	}
	return n, err
}

// failed records an error of a login under TLS, unless the network caused it.
func (d *DumpConn) failed(err error) error {
	op, network := errors.AsType[*net.OpError](err)
	if alert := network && op.Op == "remote error"; alert {
		d.fault = fmt.Errorf("it refuses this client or its certificate: %w", op.Err)
	} else if !network && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		d.fault = err
	}
	return err
}

// secure begins TLS before the login is sent.
func (d *DumpConn) secure(login []byte) error {
	if len(login) < packetHeader+sslRequest || login[3] != 1 {
		return errors.New("the first packet is no login")
	}
	if !d.greeting.tls {
		return errNoTLS
	}
	login[5] |= capabilityTLS >> 8
	request := bytes.Clone(login[:packetHeader+sslRequest])
	request[0], request[1], request[2] = sslRequest, 0, 0
	if _, err := d.rw.Write(request); err != nil {
		return err
	}
	secured := tls.Client(d.Conn, d.tls.config())
	if err := secured.Handshake(); err != nil { // bounded by the driver's login deadline
		return err
	}
	d.rw, d.behind = secured, true
	return nil
}

// Read renumbers the login's packets for the driver.
func (d *DumpConn) Read(p []byte) (int, error) {
	if d.in.Len() == 0 && d.behind {
		packet, err := d.loginPacket()
		if err == nil && string(packet[packetHeader:]) == fullLogin {
			packet, err = d.sendPassword(packet[3])
		}
		if err != nil {
			return 0, err
		}
		packet[3]--
		d.in.Reset(packet)
	}
	if d.in.Len() > 0 {
		return d.in.Read(p)
	}
	return d.rw.Read(p)
}

// loginPacket reads and checks one of the server's packets during a login under TLS.
func (d *DumpConn) loginPacket() ([]byte, error) {
	packet := make([]byte, packetHeader)
	if _, err := io.ReadFull(d.rw, packet); err != nil {
		return nil, d.failed(err) // TLS 1.3 refuses a client's certificate after the handshake
	}
	n := int(packet[0]) | int(packet[1])<<8 | int(packet[2])<<16
	if n > maxLoginReply {
		return nil, fmt.Errorf("an answer of %d bytes to a login", n)
	}
	packet = append(packet, make([]byte, n)...)
	if _, err := io.ReadFull(d.rw, packet[packetHeader:]); err != nil {
		return nil, err
	}
	if err := d.answered(packet[packetHeader:]); err != nil {
		return nil, d.failed(err)
	}
	return packet, nil
}

// fullLogin is how caching_sha2_password asks for the password itself, when its cache lacks the account.
const fullLogin = "\x01\x04"

// sendPassword answers fullLogin, and returns the server's verdict with that request's sequence number. The driver knows nothing
// of the TLS and would ask for an RSA key, which the server would take for the password.
func (d *DumpConn) sendPassword(sequence byte) ([]byte, error) {
	packet := binary.LittleEndian.AppendUint32(nil, uint32(len(d.password)+1))
	packet[3] = sequence + 1
	if _, err := d.rw.Write(append(append(packet, d.password...), 0)); err != nil {
		return nil, err
	}
	verdict, err := d.loginPacket()
	if err == nil {
		verdict[3] = sequence
	}
	return verdict, err
}

// answered checks one of the server's packets during a login under TLS.
func (d *DumpConn) answered(payload []byte) error {
	switch {
	case len(payload) == 0:
		return errors.New("an empty answer to a login")
	case payload[0] != 0:
		return d.tls.asked(payload)
	}
	if err := d.tls.loggedIn(payload, d.greeting.scramble, d.password); err != nil {
		return err
	}
	d.behind = false
	return nil
}

// Dump requests the binary log from a position and returns once the source starts or ends the dump. It closes the
// connection.
func (d *DumpConn) Dump(ctx context.Context, file string, position, id uint32) error {
	return d.dump(ctx, file, position, id, func(packets int, _ []byte) bool { return packets == dumpPackets })
}

// DumpToTransaction is Dump, and reads on until MariaDB sends a transaction. Only then has the source found the session's GTID.
func (d *DumpConn) DumpToTransaction(ctx context.Context, file string, position, id uint32) error {
	const typeAt, gtidEvent = 4, 162
	return d.dump(ctx, file, position, id, func(_ int, event []byte) bool { return len(event) > typeAt && event[typeAt] == gtidEvent })
}

func (d *DumpConn) dump(ctx context.Context, file string, position, id uint32, enough func(packets int, event []byte) bool) error {
	defer d.Close()
	deadline, ok := ctx.Deadline()
	if !ok {
		return errors.New("binlog dump: no deadline")
	}
	if err := d.SetDeadline(deadline); err != nil {
		return fmt.Errorf("binlog dump: %w", err)
	}
	stop := context.AfterFunc(ctx, func() { _ = d.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	// The source may not answer until a replica sends something: its acknowledgement reader misses that a replica left
	// (10.11.19). Closing the write side wakes that thread. The acknowledgement has counted by then.
	wake := time.AfterFunc(dumpWake, func() {
		if c, ok := d.Conn.(interface{ CloseWrite() error }); ok {
			_ = c.CloseWrite() // the connection is closed next
		}
	})
	defer wake.Stop()
	payload := []byte{comBinlogDump}
	payload = binary.LittleEndian.AppendUint32(payload, position)
	payload = binary.LittleEndian.AppendUint16(payload, dumpNonBlock)
	payload = binary.LittleEndian.AppendUint32(payload, id)
	payload = append(payload, file...)
	if _, err := d.Write(append([]byte{byte(len(payload)), byte(len(payload) >> 8), 0, 0}, payload...)); err != nil {
		return fmt.Errorf("binlog dump: %w: %w", ErrUnknown, err)
	}
	for packets := 1; ; packets++ {
		first, text, err := d.packet()
		switch {
		case err != nil:
			return fmt.Errorf("binlog dump: %w: %w", ErrUnknown, err)
		case first == firstOfError && len(text) >= 2:
			return fmt.Errorf("binlog dump: %w", &mysql.MySQLError{Number: binary.LittleEndian.Uint16(text), Message: string(text[2:])})
		case first == firstOfEnd:
			return nil
		case first != 0:
			return fmt.Errorf("binlog dump: the source answers with %#x", first)
		case enough(packets, text):
			return nil
		}
	}
}

// packet reads one packet and returns its first byte and up to maxErrorText more.
func (d *DumpConn) packet() (first byte, rest []byte, err error) {
	var head [packetHeader + 1]byte
	if _, err := io.ReadFull(d.rw, head[:]); err != nil {
		return 0, nil, err
	}
	n := int64(head[0]) | int64(head[1])<<8 | int64(head[2])<<16
	if n == 0 {
		return 0, nil, errors.New("an empty packet")
	}
	rest = make([]byte, min(n-1, maxErrorText))
	if _, err := io.ReadFull(d.rw, rest); err != nil {
		return 0, nil, err
	}
	_, err = io.CopyN(io.Discard, d.rw, n-1-int64(len(rest)))
	return head[packetHeader], rest, err
}
