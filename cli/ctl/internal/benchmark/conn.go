package benchmark

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// benchTimeout bounds a request. On op 0 the actual timeout is up to 50% longer.
const benchTimeout = 10 * time.Second

// dialFirst connects to the first address that accepts. Any keeper will do: it
// forwards to the leader.
func dialFirst(ctx context.Context, a *app.App, addresses []string) (conn net.Conn, err error) {
	for _, address := range addresses {
		dialing, cancel := context.WithTimeout(ctx, time.Second)
		conn, err = a.Conn.Network().DialAs(dialing, address, api.RoleKeeper)
		cancel()
		if err == nil {
			return conn, nil
		}
	}
	return nil, err
}

// op0Conn speaks op 0: one request frame, one response frame.
type op0Conn struct {
	net.Conn
	in       *bufio.Reader
	stop     func() bool // cancels the context.AfterFunc
	deadline time.Time
	payload  []byte // reused buffers
	body     []byte
	frame    []byte
	answer   []byte
}

// dialPlain connects and sends one query, to make sure that the keeper has accepted the connection.
func dialPlain(ctx context.Context, a *app.App, addresses []string) (bench.Conn, error) {
	conn, err := dialFirst(ctx, a, addresses)
	if err != nil {
		return nil, err
	}
	c := &op0Conn{Conn: conn, in: bufio.NewReader(conn)}
	c.stop = context.AfterFunc(ctx, func() { _ = conn.Close() }) // aborts the request in flight
	if err := c.Get([]byte(bench.KeyPrefix)); err != nil {
		_ = c.Close() // the query's error matters more
		return nil, fmt.Errorf("%s: %w", conn.RemoteAddr(), err)
	}
	return c, nil
}

func (c *op0Conn) Close() error {
	c.stop()
	return c.Conn.Close()
}

// keysOf are a key's two parts: op 0 stores under an id and a section.
func keysOf(key []byte) (id, section []byte) {
	return key[:len(bench.KeyPrefix)], key[len(bench.KeyPrefix):]
}

func (c *op0Conn) Put(key, value []byte) error {
	id, section := keysOf(key)
	put := wire.UpdateRequest{ID: id, Section: section, Data: value}
	c.payload = put.Append(c.payload[:0])
	_, err := c.ask(wire.CmdUpdate)
	return err
}

func (c *op0Conn) Get(key []byte) error {
	id, section := keysOf(key)
	get := wire.QueryRequest{ID: id, Section: section}
	c.payload = get.Append(c.payload[:0])
	answer, err := c.ask(wire.CmdQuery)
	if err != nil {
		return err
	}
	_, err = wire.DecodeQueryResponse(answer.Payload)
	return err
}

// ask sends the payload and reads the answer. "not existed" counts as success: a miss costs the keeper as much as
// a hit.
func (c *op0Conn) ask(cmd string) (wire.AgentResponse, error) {
	// Setting a deadline costs a tenth of a request, so ask renews it only every benchTimeout/2.
	if now := time.Now(); c.deadline.Sub(now) < benchTimeout {
		c.deadline = now.Add(benchTimeout + benchTimeout/2)
		if err := c.SetDeadline(c.deadline); err != nil {
			return wire.AgentResponse{}, err
		}
	}
	request := wire.AgentRequest{Cmd: []byte(cmd), Payload: c.payload}
	c.body = request.Append(c.body[:0])
	var err error
	if c.frame, err = wire.AppendFrame(c.frame[:0], wire.OpAgent, wire.RandomMask(), c.body); err != nil {
		return wire.AgentResponse{}, err
	}
	if _, err := c.Write(c.frame); err != nil {
		return wire.AgentResponse{}, err
	}
	if _, c.answer, err = wire.ReadFrame(c.in, c.answer); err != nil {
		return wire.AgentResponse{}, err
	}
	answer, err := wire.DecodeAgentResponse(c.answer)
	if err == nil && answer.Code != wire.AgentSuccess && string(answer.Msg) != wire.NotExisted {
		err = &bench.Refused{Msg: string(answer.Msg)}
	}
	return answer, err
}
