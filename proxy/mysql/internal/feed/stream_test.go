package feed

import (
	"bytes"
	"errors"
	"io"
	"net"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/binlogevent"
)

// buffered is a connection in memory.
type buffered struct {
	net.Conn
	data *bytes.Buffer
}

func (c buffered) Read(b []byte) (int, error)    { return c.data.Read(b) }
func (c buffered) Write(b []byte) (int, error)   { return c.data.Write(b) }
func (buffered) SetReadDeadline(time.Time) error { return nil }

// TestLargeEvents: semi-sync's two bytes move the borders of the packets, and an event's size costs no memory.
func TestLargeEvents(t *testing.T) {
	for _, size := range []int{packet.MaxPayload - 3, packet.MaxPayload - 1} { // the client's, then the server's last packet is empty
		e := make([]byte, size)
		e[4], e[size-1] = binlogevent.Query, 7
		le.PutUint32(e[9:], uint32(size))
		from := buffered{data: bytes.NewBuffer(packet.AppendPackets(nil, append([]byte{0}, e...)))}
		to := buffered{data: bytes.NewBuffer(make([]byte, 0, size+100))}
		s := stream{request: request{semiSync: true}, server: &backend.Conn{Link: link.Link{Net: from}}, out: &writer{client: &link.Link{Net: to}}}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := s.run(t.Context())
		runtime.ReadMemStats(&after)
		if !errors.Is(err, io.EOF) || !bytes.Equal(to.data.Bytes(), packet.AppendPackets(nil, append([]byte{0, 0xef, 0}, e...))) {
			t.Errorf("an event of %d bytes gives %d other bytes and %v", size, to.data.Len(), err)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > 1<<20 {
			t.Errorf("an event of %d bytes takes %d bytes of memory", size, used)
		}
	}
}

func TestUnusedID(t *testing.T) {
	for _, member := range []string{"1879048193", "4026531841"} { // 0x70000001, and the same with the highest bit
		if id := unusedID(0x70000001, []api.Datasource{{ServerID: "1"}, {ServerID: member}}); id == 0x70000001 || id <= 1 {
			t.Errorf("beside %s the dump has the id %d", member, id)
		}
	}
}

func FuzzDump(f *testing.F) {
	f.Add([]byte("\x12\x04\x00\x00\x00\x00\x00\x07\x00\x00\x00binlog.000001"))
	f.Add(slices.Concat([]byte{packet.ComBinlogDumpGTID}, make([]byte, 18), []byte{8, 0, 0, 0}, bytes.Repeat([]byte{0xff}, 8)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if q, err := parseRequest(data, nil, false); err == nil && (q.has.Err() != nil || le.Uint32(q.command[q.idAt:]) != q.serverID) {
			t.Errorf("accepted as %+v", q)
		}
		for _, kind := range []byte{binlogevent.GTID, binlogevent.TaggedGTID, binlogevent.PreviousGTIDs, binlogevent.MariaDBGTID, binlogevent.GTIDList} {
			e := event(append(make([]byte, headerSize), data...))
			e[4] = kind
			if e.gtids().Empty() && e.begins() {
				t.Errorf("a transaction of type %d needs no proof", kind)
			}
		}
	})
}
