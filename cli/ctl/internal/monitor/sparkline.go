package monitor

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

const sparkWidth = 72

var sparkBars = []rune("▁▂▃▄▅▆▇█")

// drawSparkline draws the finite numbers among values, which are sorted by time. Each column covers an equal time.
func drawSparkline(t *text.Writer, values []api.HistoryValue) {
	var places, numbers []float64 // a place runs from 0 to 1
	start := values[0].Time()
	span := max(values[len(values)-1].Time().Sub(start), 1)
	for _, v := range values {
		if x, err := strconv.ParseFloat(strings.TrimSpace(v.Value), 64); err == nil && !v.Unsupported && !math.IsNaN(x) && !math.IsInf(x, 0) {
			places, numbers = append(places, float64(v.Time().Sub(start))/float64(span)), append(numbers, x)
		}
	}
	if len(numbers) == 0 {
		return
	}
	low, high, mean := slices.Min(numbers), slices.Max(numbers), 0.0
	for _, x := range numbers {
		mean += x / float64(len(numbers))
	}
	line := slices.Repeat([]rune{' '}, min(len(values), sparkWidth))
	farthest := make([]float64, len(line))
	for i, x := range numbers {
		column, height := int(math.Round(places[i]*float64(len(line)-1))), 0.0
		if scale := high/2 - low/2; scale > 0 { // halves cannot overflow
			height = (x/2 - low/2) / scale
		}
		if distance := math.Abs(x - mean); distance >= farthest[column] {
			farthest[column], line[column] = distance, sparkBars[int(math.Round(height*float64(len(sparkBars)-1)))]
		}
	}
	t.Line("%s", string(line))
	t.Line("min %.10g  mean %.10g  max %.10g", low, mean, high)
}
