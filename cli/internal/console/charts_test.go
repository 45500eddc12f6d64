package console

import (
	"errors"
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// trendsAt has 180 steps of each figure, of which the last is unknown.
func trendsAt(now time.Time, seconds int64, g api.Group) api.TrendsAnswer {
	const steps = 180
	answer := api.TrendsAnswer{StepS: seconds / steps}
	for i := range int64(steps) {
		answer.Times = append(answer.Times, now.Unix()-seconds+i*answer.StepS)
	}
	add := func(figure, server, volume string, level float64) {
		values := make([]*float64, steps)
		for i := range steps - 1 {
			values[i] = new(level * (1 + math.Sin(float64(i)/9)/10))
		}
		answer.Trends = append(answer.Trends, api.Trend{Figure: figure, Server: server, Volume: volume, Values: values})
	}
	add(api.TrendQueries, "", "", 874)
	for i, d := range g.Datasources {
		if d.Address != g.Primary {
			add(api.TrendLag, d.Address, "", float64(i))
		}
		add(api.TrendConnections, d.Address, "", float64(10+i))
		add(api.TrendDisk, d.Address, api.VolumeData, float64(40+i))
	}
	return answer
}

func TestCharts(t *testing.T) {
	b := newBench(t, newFake(1))
	_, got := data[Charts](b.get("api/v1/charts?name=orders&span=14d"))
	queries, failed := got.Charts[1].Series[0].Values, got.Charts[1].Series[1].Values
	if valueOf(queries[0]) != 874 || queries[179] != nil || len(failed) != 180 || failed[0] != nil {
		t.Errorf("queries %v, and failed %v", queries, failed)
	}
	if lag := got.Charts[0]; lag.Times[0] != b.now.Add(-api.TrendsKept).Unix() || len(lag.Marks) == 0 {
		t.Errorf("the chart begins at %d, and has the switches %v", lag.Times[0], lag.Marks)
	}
	_, got = data[Charts](b.get("api/v1/server-charts?address=db3"))
	if disks := got.Charts[3].Series; len(disks) != 1 || valueOf(disks[0].Values[0]) != 42 || valueOf(got.Charts[1].Series[0].Values[0]) != 12 {
		t.Errorf("the charts of db3 are %+v", got)
	}
	b.get("api/v1/charts?name=orders&span=15d").is(http.StatusBadRequest)
	b.broken[api.TrendsRead] = errors.New("a broken wire")
	if _, got = data[Charts](b.get("api/v1/charts?name=orders&span=1h")); got.Partial != "a broken wire" {
		t.Errorf("unreadable charts are %+v", got)
	}
}

func TestErrorLogNeedsAnOperator(t *testing.T) {
	b := newBench(t, newFake(1))
	b.get("log?address=db1").says("needs an operator's login")
	b.get("api/v1/log?address=db1").is(http.StatusNotFound)
}
