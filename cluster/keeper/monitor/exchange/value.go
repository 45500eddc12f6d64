package exchange

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// valueOf converts a record, except for its time. ok is false if the record holds nothing to store.
func valueOf(item *fsm.MonitorItem, v *zabbix.Value) (_ api.HistoryValue, ok bool) {
	out := api.HistoryValue{Item: item.ID, Unsupported: v.State == zabbix.NotSupported}
	if v.LastLogSize != nil {
		out.Log = &api.HistoryLog{
			LastLogSize: int64(*v.LastLogSize), PositionOnly: v.Value == nil && !out.Unsupported,
			Timestamp: v.Timestamp, Severity: int64(v.Severity), EventID: v.EventID, Source: v.Source,
		}
		if v.MTime != nil {
			out.Log.MTime = *v.MTime
		}
	}
	if v.Value == nil {
		return out, out.Log != nil || out.Unsupported
	}
	out.Value = *v.Value
	if !out.Unsupported && (item.ValueType == fsm.ValueFloat || item.ValueType == fsm.ValueUnsigned) {
		if out.Value, ok = number(*v.Value, item.ValueType); !ok {
			out.Unsupported = true
			out.Value = fmt.Sprintf("the value %.128q does not fit the type %s", *v.Value, api.MonitorValueTypes.Name(item.ValueType))
		}
	}
	return out, true
}

// number checks the value of a numeric item. As in Zabbix, a number may have quotes or a plus sign, and an unsigned value loses its fraction.
func number(text string, valueType int) (string, bool) {
	text = strings.TrimPrefix(strings.Trim(text, "\" \t\r\n"), "+")
	if valueType == fsm.ValueUnsigned {
		if _, err := strconv.ParseUint(text, 10, 64); err == nil {
			return text, true
		}
	}
	f, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || strings.Trim(text, "0123456789+-.eE") != "": // Go also reads NaN, Inf, hexadecimal digits and underscores
		return "", false
	case valueType == fsm.ValueUnsigned:
		return strconv.FormatUint(uint64(f), 10), f >= 0 && f < math.MaxUint64
	}
	return text, true
}

// uniqueClock completes the times of values. The history merges an item's values that have the same time.
type uniqueClock struct {
	mu   sync.Mutex
	last int64
}

// timeOf returns a value's time. Nanoseconds that derive from the record's id are the same in a retry.
func (c *uniqueClock) timeOf(v *zabbix.Value) (clock int64, ns int32) {
	const second = 1_000_000_000
	switch {
	case v.Clock != 0 && !v.NoNS:
		return v.Clock, v.NS
	case v.Clock != 0 && v.ID != 0:
		return v.Clock, int32(v.ID % second)
	}
	now := c.now()
	return cmp.Or(v.Clock, now/second), int32(now % second)
}

// now returns Unix nanoseconds that differ from the last result, even if the system's clock is coarse.
func (c *uniqueClock) now() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now().UnixNano()
	if behind := time.Duration(c.last - now); behind >= 0 && behind < time.Second {
		now = c.last + 1
	}
	c.last = now
	return now
}
