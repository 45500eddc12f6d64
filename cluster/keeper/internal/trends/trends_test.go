package trends

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scripted is a fleet whose second server lags in its 100th second, and is silent from the 30th to the 60th.
type scripted struct{ began time.Time }

func (s scripted) Agent(address string) (beat fleet.AgentBeat) {
	second := int(time.Since(s.began).Seconds())
	beat.Heard = address == envtest.Servers[1] && (second < 30 || second >= 60)
	beat.MySQL.Status, beat.Source = 1, envtest.Servers[0]
	beat.Disks = &api.Disks{Volumes: []api.Volume{{Name: api.VolumeData, UsedBytes: 94, FreeBytes: 6}, {Name: api.VolumeTmp, Unknown: "it hangs"}}}
	if second == 100 {
		beat.LagMS = 42_000
	}
	return beat
}

func (scripted) Proxy(*fsm.Proxy) fleet.ProxyBeat { return fleet.ProxyBeat{} }

// background runs f until stop is called or the test ends.
func background(t *testing.T, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func keepers(t *testing.T, names ...string) map[string]*Store {
	stores := map[string]*Store{}
	var members []api.Member
	for _, name := range names {
		members = append(members, api.Member{ID: name, Name: name, Address: name, Voter: true, FeatureLevel: knownFrom})
		env, _ := envtest.New(t)
		env.MemberID, env.Members = func() string { return name }, func() []api.Member { return members }
		env.CallAt = func(ctx context.Context, to, request string, meta wire.Meta, body []byte) (*wire.Response, error) {
			return stores[to].Handlers().Serve(ctx, &wire.Request{Name: request, Meta: meta, Body: body})
		}
		stores[name] = New(Needs{Env: env, Presence: scripted{time.Now()}, On: true, Dir: t.TempDir(), KeepFree: 1})
	}
	return stores
}

// known reads a figure, and returns its values without repetitions. -1 stands for a gap.
func known(t *testing.T, s *Store, figure string, period time.Duration, until time.Time) (values []float64) {
	t.Helper()
	answer, err := s.read(t.Context(), &rpc.Request[api.TrendsRequest]{Body: api.TrendsRequest{HostGroup: "orders", Seconds: int64(period.Seconds()), Until: until}})
	if err != nil || answer.Partial != "" {
		t.Fatal(err, answer.Partial)
	}
	for _, trend := range answer.Trends {
		for _, v := range trend.Values {
			if v == nil {
				v = new(-1.0)
			}
			if trend.Figure == figure {
				values = append(values, *v)
			}
		}
	}
	return slices.Compact(values)
}

func TestPeakSurvivesThinningAndItsLeader(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		began, all := time.Now(), keepers(t, "k1", "k2", "k3")
		stopFirst := background(t, all["k1"].Run)
		background(t, all["k2"].Run)
		background(t, all["k3"].Run)
		depose := background(t, func(ctx context.Context) { all["k1"].Lead(ctx, 1) })
		time.Sleep(122 * time.Second)
		depose()
		stopFirst()
		time.Sleep(time.Minute)
		if last, err := all["k2"].LastLed(t.Context(), time.Now()); err != nil || last.Sub(began) != 125*time.Second {
			t.Errorf("the last trace of the leader is after %s: %v", last.Sub(began), err)
		}
		background(t, func(ctx context.Context) { all["k2"].Lead(ctx, 2) })
		time.Sleep(4 * time.Minute)

		s := all["k3"]
		if got := known(t, s, api.TrendLag, 5*time.Minute, began.Add(5*time.Minute)); !slices.Equal(got, []float64{0, -1, 0, 42, 0, -1, 0}) {
			t.Errorf("the recent lag is %v", got)
		}
		if got := known(t, s, api.TrendDisk, api.TrendsKept, time.Time{}); !slices.Equal(got, []float64{-1, 94}) {
			t.Errorf("the disks of 14 days are %v", got)
		}
		long, err := (&search{item: itemOf("orders")}).rows(t.Context(), s.long, 0, time.Now().Unix())
		if err != nil || len(long) != 1 || long[0].Seconds != longStep || long[0].Figures[envtest.Servers[1]][keyLag] != 42 {
			t.Errorf("the long file has %+v: %v", long, err)
		}
		if _, err := os.Stat(filepath.Join(s.Dir, "history.db")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the file of Zabbix values: %v", err)
		}
	})
}

// fleetAt returns one step's values of so many groups of three servers.
func fleetAt(t *testing.T, groups int, clock int64) []api.HistoryValue {
	all := rows{}
	for g := range groups {
		r := all.of(itemOf("orders")+uint64(g)<<50, clock, clock+recentStep)
		for _, key := range []string{keyQueries, keyFailed, keyHeld} {
			r.note(wholeGroup, key, 1234)
		}
		for i := range 3 {
			for _, key := range []string{keyLag, keyLoad, keyConnections, keyDisk + api.VolumeData} {
				r.note(fmt.Sprint("db", 3*g+i), key, 12.25)
			}
		}
	}
	values, _, err := all.encode()
	must(t, err)
	return values
}

func TestLargeFleetGetsLongerSteps(t *testing.T) {
	for groups, want := range map[int]int64{80: longStep, 256: 3 * longStep} {
		var p period
		for clock := int64(0); clock <= want; clock += longStep {
			done, err := p.take(fleetAt(t, groups, clock))
			must(t, err)
			if (len(done) == groups) != (clock == want) {
				t.Errorf("%d groups: %d rows after %d s, want all after %d s", groups, len(done), clock, want)
			}
		}
	}
}

func TestFourteenDaysFit(t *testing.T) {
	if testing.Short() {
		t.Skip("writes 100 MiB: runs without -short")
	}
	simnet.RealTime(t, "a large file")
	s := keepers(t, "k1")["k1"]
	background(t, s.Run)
	values := fleetAt(t, 256, 0)
	values = values[:stepBytes/int64(len(values[0].Value)+recordBytes)+1] // a little more than any step may have
	values[0].Item = itemOf("orders")
	now := time.Now()
	for at := now.Add(-api.TrendsKept); at.Before(now); at = at.Add(longStep * time.Second) {
		for i := range values {
			values[i].Clock = at.Unix()
		}
		must(t, s.long.Append(t.Context(), values))
	}
	began := time.Now()
	first := known(t, s, api.TrendQueries, api.TrendsKept, now)[0]
	bytes := s.long.Status(t.Context()).Keepers[0].Bytes
	t.Logf("%d groups take %d MiB, and a read takes %s", len(values), bytes>>20, time.Since(began))
	if first != 1234 || bytes > longBytes {
		t.Errorf("the oldest value is %v", first)
	}
}

func TestStatementsOfAllProxies(t *testing.T) {
	reading := func(before map[string]api.StatementCount) (p proxyReading) {
		p.cluster, p.before, p.seconds = "shop", before, 2
		p.beat.Statements, p.beat.Held = map[string]api.StatementCount{"orders": {Calls: 300, Errors: 4}}, map[string]int{"orders": 1}
		return p
	}
	old := reading(map[string]api.StatementCount{"orders": {Calls: 100}})
	for want, proxies := range map[string]proxyReadings{
		"map[e:4 h:2 q:250]": {"a": old, "idle so far": reading(map[string]api.StatementCount{})},
		"map[h:2]":           {"a": old, "just heard": reading(nil)},
		"map[]":              {},
	} {
		r := rows{}.of(1, 0, 5)
		proxies.noteIn(r, &fsm.HostGroup{Name: "orders", Cluster: "shop"})
		if got := fmt.Sprint(r.Figures[wholeGroup]); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func FuzzRow(f *testing.F) {
	f.Add(int64(10), `{"s":5,"f":{"":{"q":1},"db1":{"ddata":45.2,"":1}}}`)
	f.Add(int64(10), `{"s":-9223372036854775808,"f":{"db1":null}}`)
	f.Fuzz(func(t *testing.T, clock int64, text string) {
		v := api.HistoryValue{Clock: int64(uint32(clock)), Value: text}
		if r, err := parseRow(v); err == nil {
			draw([]*row{r}, 0, 900)
		}
		_, err := new(period).take([]api.HistoryValue{v, {Clock: v.Clock + 86400}})
		must(t, err)
	})
}
