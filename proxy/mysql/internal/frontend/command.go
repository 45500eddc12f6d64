package frontend

import (
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Command is the buffered part of a client's command.
type Command struct {
	Size     int    // of the first packet's payload
	Data     []byte // the start of the payload
	Raw      []byte // the header and Data; nil once the command has left the read buffer
	Caps     uint32 // the client's capabilities, which decide the layout of Data
	Seq      byte   // the sequence id of the latest packet that was read
	Complete bool   // Data is the whole command
}

// Head describes the command's first packet.
func (c *Command) Head() link.Head { return link.Head{Size: c.Size, Seq: c.Seq, Data: c.Data} }

// Code is the command byte, such as packet.ComQuery.
func (c *Command) Code() byte { return c.Data[0] }

// Body is the buffered payload after the command byte.
func (c *Command) Body() []byte { return c.Data[1:] }

// QueryText returns the SQL of a COM_QUERY. It reports false if the query attributes before the text cannot be read.
func (c *Command) QueryText() ([]byte, bool) { return packet.QueryText(c.Body(), c.Caps) }

// Executes reports whether the command executes a prepared statement.
func (c *Command) Executes() bool {
	return c.Code() == packet.ComStmtExecute || c.Code() == packet.ComStmtBulkExecute
}

// AsksForCursor reports whether the command is an execution with CURSOR_TYPE_READ_ONLY.
func (c *Command) AsksForCursor() bool {
	return c.Code() == packet.ComStmtExecute && len(c.Data) > 5 && c.Data[5]&1 != 0
}

// ReadCommand buffers the command whose header has arrived, up to Limits.MaxBuffered.
func (c *Conn) ReadCommand() (Command, error) {
	h, err := c.Peek(0)
	if err != nil {
		return Command{}, fmt.Errorf("read command: %w", err)
	}
	want := min(h.Size, c.limits.MaxBuffered)
	if len(c.Unread()) < packet.HeaderSize+want {
		if err := c.ReadWithin(c.limits.ReadTimeout); err != nil {
			return Command{}, err
		}
	}
	if h, err = c.Peek(want); err != nil {
		return Command{}, fmt.Errorf("read command: %w", err)
	}
	if h.Size == 0 || h.Seq != 0 {
		return Command{}, fmt.Errorf("%w: command of %d bytes with sequence id %d", packet.ErrMalformed, h.Size, h.Seq)
	}
	raw := c.Unread()[:packet.HeaderSize+len(h.Data)]
	return Command{Size: h.Size, Seq: h.Seq, Data: h.Data, Raw: raw, Caps: c.Caps, Complete: len(h.Data) == h.Size && h.Size < packet.MaxPayload}, nil
}

// ReadWhole reads a command that is longer than the buffer into memory.
func (c *Conn) ReadWhole(cmd *Command) error {
	if err := c.ReadWithin(c.limits.ReadTimeout); err != nil {
		return &link.PassError{Err: err}
	}
	whole, seq, err := c.ReadPayload(c.limits.MaxPacket)
	if err != nil {
		return &link.PassError{Err: err}
	}
	cmd.Data, cmd.Raw, cmd.Complete = whole, nil, true
	cmd.Seq = seq
	return nil
}

// SkipCommand consumes a command, including the part beyond the buffer, which overwrites cmd.Data. It does nothing if the
// command has left the buffer.
func (c *Conn) SkipCommand(cmd *Command) error {
	if cmd.Raw == nil {
		return nil
	}
	if !cmd.Complete {
		if err := c.ReadWithin(c.limits.ReadTimeout); err != nil {
			return err
		}
	}
	cmd.Raw = nil
	seq, err := c.SkipPacket(cmd.Head())
	cmd.Seq = seq
	if err != nil {
		return fmt.Errorf("read command: %w", err)
	}
	return nil
}

// Pipelined reports whether the client has sent more than cmd. A server runs such commands even
// after their client has gone.
func (c *Conn) Pipelined(cmd *Command) bool {
	return len(c.Unread()) > len(cmd.Raw)
}
