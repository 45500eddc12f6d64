package trends

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"math"

	"github.com/zerokeeper/zero/transport/api"
)

// The stored keys of figures. They are short, because every row repeats them.
const (
	keyQueries     = "q"
	keyFailed      = "e"
	keyHeld        = "h"
	keyLag         = "l"
	keyLoad        = "o"
	keyConnections = "c"
	keyDisk        = "d" // followed by the volume's name
)

var figureOfKey = map[string]string{
	keyQueries: api.TrendQueries, keyFailed: api.TrendFailed, keyHeld: api.TrendHeld,
	keyLag: api.TrendLag, keyLoad: api.TrendLoad, keyConnections: api.TrendConnections, keyDisk: api.TrendDisk,
}

// wholeGroup stands in the place of a server's name for the group's own figures.
const wholeGroup = ""

// row has the highest figures of one host group in a period.
type row struct {
	start   int64                         // Unix seconds
	Seconds int64                         `json:"s"`
	Figures map[string]map[string]float64 `json:"f"` // by server and key
}

func itemOf(group string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(group))
	return h.Sum64()
}

func parseRow(v api.HistoryValue) (*row, error) {
	r := &row{start: v.Clock}
	if err := json.Unmarshal([]byte(v.Value), r); err != nil {
		return nil, fmt.Errorf("the metrics of %s are unreadable: %w", v.Time(), err)
	}
	return r, nil
}

func (r *row) end() int64 { return r.start + r.Seconds }

// note keeps the higher of a figure's values. A negative value means unknown.
func (r *row) note(server, key string, value float64) {
	if value < 0 || value > math.MaxInt64 {
		return
	}
	if r.Figures[server] == nil {
		r.Figures[server] = map[string]float64{}
	}
	r.Figures[server][key] = max(r.Figures[server][key], math.Round(value*100)/100)
}

// rows has one period's row of each host group, by item.
type rows map[uint64]*row

// of returns an item's row, which then covers the time from start to end too.
func (all rows) of(item uint64, start, end int64) *row {
	r := all[item]
	if r == nil {
		r = &row{start: start, Figures: map[string]map[string]float64{}}
		all[item] = r
	}
	end = max(end, r.end())
	r.start = min(r.start, start)
	r.Seconds = end - r.start
	return r
}

// recordBytes allows for what the history stores beside a value's text.
const recordBytes = 32

// encode returns the rows as values, and the bytes that those take in a file.
func (all rows) encode() (values []api.HistoryValue, size int64, _ error) {
	for item, r := range all {
		text, err := json.Marshal(r)
		if err != nil {
			return nil, 0, fmt.Errorf("encode a host group's metrics: %w", err)
		}
		values = append(values, api.HistoryValue{Item: item, Clock: r.start, Value: string(text)})
		size += int64(len(text)) + recordBytes
	}
	return values, size, nil
}
