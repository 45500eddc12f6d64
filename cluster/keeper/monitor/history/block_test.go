package history

import (
	"math"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

var extremes = []Value{
	{},
	{Item: 1, Clock: math.MaxUint32, NS: 999_999_999, Value: "no such file", Unsupported: true},
	{Item: math.MaxUint64, Value: "é\x00", Log: &api.HistoryLog{LastLogSize: math.MaxInt64, MTime: -1, Timestamp: 2, Severity: 3, EventID: 4, Source: "s"}},
}

func decoded(t *testing.T, body []byte) (values []Value) {
	must(t, decode(body, func(v Value) { values = append(values, v) }))
	return values
}

func TestEncoding(t *testing.T) {
	equal(t, string(encode([]Value{at(3), at(2), at(3)})), "\x01\x04\x38\x02v2\x00\x02\x38\x02v3")
	equal(t, decoded(t, encode(extremes)), extremes)
	text := strings.Repeat("€", api.MaxHistoryText)
	largest := Value{Value: text, Log: &api.HistoryLog{Source: text}}
	equal(t, decoded(t, encode([]Value{largest}))[0].Value, text[:api.MaxHistoryText/3*3])
	if size := 2*partBytes + weight(largest); size > wire.MaxPayload*15/16 {
		t.Errorf("a block of %d bytes may not fit into a frame", size)
	}
}

func FuzzBlock(f *testing.F) {
	f.Add(encode(extremes))
	f.Add(block{1, encode(extremes)}.appendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, data := range [][]byte{data, block{1, data}.appendTo(nil)} {
			blocks, err := indexAll(data)
			for i := 0; i < len(blocks) && err == nil; i++ {
				values := decoded(t, blocks[i].body)
				for _, v := range values {
					equal(t, blocks[i].head.has(v.Item), true)
				}
				body := encode(values)
				equal(t, encode(decoded(t, body)), body)
			}
		}
	})
}
