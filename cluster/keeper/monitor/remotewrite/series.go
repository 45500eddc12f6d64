package remotewrite

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/snappy"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
)

// maxAhead bounds a sample's lead over the keepers' clocks.
// One sample from the far future can make Prometheus refuse the current samples of all series.
const maxAhead = 5 * time.Minute

type sample struct {
	item  *fsm.MonitorItem
	ms    int64
	value float64
	after history.Cursor // from which the queue gives the sample again
}

func byTime(a, b sample) int { return cmp.Compare(a.ms, b.ms) }

// order keeps each series ascending during one term, and ends it with a stale marker.
type order struct {
	newest   map[uint64]int64            // Unix milliseconds, by item
	open     map[uint64]*fsm.MonitorItem // the series that the receiver may take for current
	revision uint64                      // of the state at which open was last checked; 0: a check is due
}

// samples converts the batch that follows a cursor. It calls omit with the result of each value that it leaves out.
func (o *order) samples(state *fsm.State, batch history.Batch, after history.Cursor, omit func(result string, n int)) []sample {
	horizon := time.Now().Add(batch.Skew + maxAhead).UnixMilli()
	samples := make([]sample, 0, len(batch.Values))
	for _, v := range batch.Values {
		item, ms := state.MonitorItem(v.Item), v.Time().UnixMilli()
		if item == nil || !numeric(item) || v.Unsupported && o.open[v.Item] == nil {
			omit(resultSkipped, 1)
			continue
		}
		switch number, err := strconv.ParseFloat(strings.TrimSpace(v.Value), 64); {
		case err != nil && !v.Unsupported:
			omit(resultSkipped, 1)
		case ms > horizon:
			omit(resultFuture, 1)
		case ms <= o.newest[v.Item]:
			omit(resultLate, 1)
		case v.Unsupported:
			samples = append(samples, o.end(item, ms, after))
		default:
			if o.open[v.Item] == nil && !collected(state, item) { // the backlog of a disabled item
				o.revision = 0
			}
			o.newest[v.Item], o.open[v.Item] = ms, item
			samples = append(samples, sample{item, ms, number, after})
		}
	}
	return samples
}

var notInName = regexp.MustCompile(`\W`)

// metricName turns system.cpu.load[all,avg1] into zabbix_system_cpu_load.
func metricName(key string) string {
	name, _, _ := strings.Cut(key, "[")
	return "zabbix_" + notInName.ReplaceAllLiteralString(name, "_")
}

// encode makes a request's body. The samples are sorted by time.
// Each sample gets its own TimeSeries, because an empty Prometheus derives its age limit from the first sample.
func encode(samples []sample) []byte {
	var request, series, part []byte
	for _, s := range samples {
		series = series[:0]
		for _, label := range [][2]string{{"__name__", metricName(s.item.Key)}, {"host", s.item.Host}, {"key", s.item.Key}} {
			part = appendField(appendField(part[:0], 1, []byte(label[0])), 2, []byte(label[1]))
			series = appendField(series, 1, part)
		}
		part = protowire.AppendFixed64(protowire.AppendTag(part[:0], 1, protowire.Fixed64Type), math.Float64bits(s.value))
		part = protowire.AppendVarint(protowire.AppendTag(part, 2, protowire.VarintType), uint64(s.ms))
		series = appendField(series, 2, part)
		request = appendField(request, 1, series)
	}
	return snappy.Encode(nil, request)
}

func appendField(b []byte, field protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), content)
}
