package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	proxyCount = 20   // each sends one batch a second
	batchSize  = 1000 // one value for each of a proxy's items
	patience   = time.Minute
)

// proxy simulates an active zabbix_proxy.
type proxy struct {
	number       int
	keeper       string
	clock        int64
	lastID       int
	acknowledged int // batches
	latencies    []time.Duration
}

func (p *proxy) name() string { return fmt.Sprint("proxy", p.number) }

// item interleaves the proxies' ids, so that no batch has a range to itself.
func (p *proxy) item(i int) uint64 { return uint64(100_000 + i*proxyCount + p.number) }

// batch returns the next request, compressed as a real proxy sends it.
func (p *proxy) batch() []byte {
	p.clock++
	body := fmt.Appendf(nil, `{"request":"proxy data","host":%q,"session":"%032d","history data":[`, p.name(), p.number)
	for _, i := range rand.Perm(batchSize) {
		p.lastID++
		body = fmt.Appendf(body, `{"id":%d,"itemid":%d,"clock":%d,"ns":%d,"value":"%d.%06d"},`,
			p.lastID, p.item(i), p.clock, rand.IntN(1e9), rand.IntN(100), rand.IntN(1e6))
	}
	return zabbix.Encode(zabbix.Compressed, fmt.Appendf(body[:len(body)-1], `],"version":"6.0.14","clock":%d,"ns":0}`, p.clock))
}

func (p *proxy) send(batch []byte) error {
	c, err := net.DialTimeout("tcp", p.keeper, patience)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	if _, err := c.Write(batch); err != nil {
		return err
	}
	frame, err := zabbix.Read(c, zabbix.Limits{})
	if err != nil {
		return err
	}
	if answer, err := zabbix.Parse(frame.Body); err != nil || answer.Response != zabbix.Success || answer.Upload == zabbix.UploadDisabled {
		return fmt.Errorf("%s: the keeper answered %s", p.name(), frame.Body)
	}
	p.acknowledged++
	return nil
}

// site is the keepers with their proxies.
type site struct {
	operator *transport.Client
	proxies  []*proxy
}

// withSite registers the proxies, runs a scene, and checks the stored values. It starts keepers if the fleet has none.
func withSite(ctx context.Context, f *fleet.Fleet, scene func(*site) error) error {
	if len(f.Keepers()) == 0 {
		if _, err := f.StartKeepers(ctx, 3); err != nil {
			return err
		}
	}
	if err := f.AllowPlain(ctx); err != nil {
		return err
	}
	keepers := strings.Split(f.KeeperAddrs(), ",")
	operator, err := f.NewClient(transport.ClientConfig{Hello: api.HelloRequest{Role: api.RoleOperator, ID: "monitorbench"}})
	if err != nil {
		return err
	}
	defer operator.Close()
	s := &site{operator: operator}
	if _, err := s.caughtUp(ctx); err != nil {
		return err
	}
	for n := range proxyCount {
		if err := s.register(ctx, &proxy{number: n, keeper: keepers[n%len(keepers)], clock: time.Now().Add(-time.Hour).Unix()}); err != nil {
			return err
		}
	}
	if err := scene(s); err != nil {
		return err
	}
	for _, p := range s.proxies {
		if err := s.read(ctx, p); err != nil {
			return err
		}
	}
	_, err = s.caughtUp(ctx)
	return err
}

func (s *site) register(ctx context.Context, p *proxy) error {
	s.proxies = append(s.proxies, p)
	host := api.MonitorPutRequest{
		Proxies: []api.MonitorProxy{{Name: p.name()}},
		Hosts:   []api.MonitorHost{{Name: "host-of-" + p.name(), Proxy: p.name(), Address: "127.0.0.1"}},
	}
	var items api.MonitorPutRequest
	for i := range batchSize {
		items.Items = append(items.Items, api.MonitorItem{ID: p.item(i), Host: host.Hosts[0].Name, Key: fmt.Sprintf("load[%d]", i)})
	}
	send := s.operator.NewSession().Do
	return errors.Join(rpc.Call(ctx, send, api.MonitorPut, nil, host, nil), rpc.Call(ctx, send, api.MonitorPut, nil, items, nil))
}

// read checks that one of a proxy's items has a value from each batch.
func (s *site) read(ctx context.Context, p *proxy) error {
	var got api.HistoryReadAnswer
	err := rpc.Call(ctx, s.operator.Query, api.HistoryRead, nil, api.HistoryReadRequest{Item: p.item(batchSize - 1)}, &got)
	if err == nil && (len(got.Values) != min(p.acknowledged, api.MaxHistoryPage) || got.Partial != "") {
		err = fmt.Errorf("%s: read %d of %d values %s", p.name(), len(got.Values), p.acknowledged, got.Partial)
	}
	return err
}

func (s *site) values() (n int64) {
	for _, p := range s.proxies {
		n += int64(p.acknowledged) * batchSize
	}
	return n
}

// caughtUp waits until each of the three keepers holds exactly the acknowledged number of values.
func (s *site) caughtUp(ctx context.Context) (status api.HistoryStatusAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*patience)
	defer cancel()
	behind := func(k api.HistoryKeeper) bool { return !k.CaughtUp || k.Values != s.values() }
	err = testkit.Poll(ctx, 50*time.Millisecond, func(ctx context.Context) error {
		err := rpc.Call(ctx, s.operator.Query, api.HistoryStatus, nil, struct{}{}, &status)
		if err == nil && (len(status.Keepers) != 3 || slices.ContainsFunc(status.Keepers, behind)) {
			err = fmt.Errorf("want %d values on each keeper: %+v", s.values(), status.Keepers)
		}
		return err
	})
	return status, err
}

// each runs f for all proxies at once.
func (s *site) each(f func(*proxy) error) error {
	var all sync.WaitGroup
	errs := make([]error, len(s.proxies))
	for i, p := range s.proxies {
		all.Go(func() { errs[i] = f(p) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// beside sends values at a fixed rate while work runs. A batch's latency counts from the time when it was due.
// The batches for the expected time are compressed beforehand, because real proxies have their own processors.
func (s *site) beside(ctx context.Context, expected time.Duration, work func() error) error {
	ready := make([][][]byte, len(s.proxies))
	for i, p := range s.proxies {
		for range expected/time.Second + 1 {
			ready[i] = append(ready[i], p.batch())
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	worked, began := make(chan error, 1), time.Now()
	go func() { worked <- work(); cancel() }()
	return errors.Join(s.each(func(p *proxy) error {
		due, batches := began.Add(time.Duration(p.number)*time.Second/proxyCount), ready[p.number]
		for ; wait(ctx, time.Until(due)) == nil; due, batches = due.Add(time.Second), batches[1:] {
			if len(batches) == 0 {
				batches = append(batches, p.batch())
			}
			if err := p.send(batches[0]); err != nil {
				return err
			}
			p.latencies = append(p.latencies, time.Since(due))
		}
		return nil
	}), <-worked)
}

// latency returns a percentile of all paced batches, in milliseconds.
func (s *site) latency(percent int) float64 {
	var all []time.Duration
	for _, p := range s.proxies {
		all = append(all, p.latencies...)
	}
	slices.Sort(all)
	return ms(all[len(all)*percent/100])
}
