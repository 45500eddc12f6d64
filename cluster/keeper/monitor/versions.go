package monitor

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
)

const (
	// versionsInterval is the pause between the leader's questions to the keepers about the proxies' versions.
	versionsInterval = 3 * time.Second
	// upstreamAge is how long a zeroproxy's report counts. The zeroproxy repeats it every 3 seconds.
	upstreamAge  = 15 * time.Second
	maxUpstreams = 64
	maxReporter  = 128 // bytes of a zeroproxy's name
)

var minorVersion = regexp.MustCompile(`^\d{1,2}\.\d{1,2}$`)

// versions is what the leader knows of Zabbix programs whose version does not fit, or whose values do not arrive.
type versions struct {
	mu        sync.Mutex
	proxies   map[string]string   // the version of each Zabbix proxy
	blocked   map[string]string   // the last error of each Zabbix proxy
	upstreams map[string]upstream // by the zeroproxy's name
}

type upstream struct {
	api.MonitorUpstreamRequest
	at time.Time
}

// finding describes the report of the named zeroproxy.
func (u upstream) finding(name string) api.Finding {
	symptom := "that polls it, but sends no items: its version is not " + u.Speaks + ", or its ProxyConfigFrequency is high"
	switch {
	case u.Silent:
		return finding.ZabbixServerSilent.About(name,
			"no Zabbix server has accepted a report of zeroproxy %s for 2 minutes, so Zabbix sees nothing of this fleet through it", name)
	case u.Server != "":
		symptom = "of version " + u.Server + ", which it does not speak: it gets no items"
	case u.Refuses:
		symptom = "that refuses its values without a reason, as a server older than " + u.Speaks + " does"
	}
	return finding.ZabbixServerVersion.About(name, "zeroproxy %s reports to a Zabbix server %s", name, symptom)
}

func (v *versions) setProxies(proxies, blocked map[string]string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.proxies, v.blocked = proxies, blocked
}

func (v *versions) expire() {
	maps.DeleteFunc(v.upstreams, func(_ string, u upstream) bool { return time.Since(u.at) > upstreamAge })
}

// collectVersions asks all keepers, because an active proxy may call any of them. Silent keepers have their own finding.
func (f *Feature) collectVersions(ctx context.Context) {
	proxies, blocked := map[string]string{}, map[string]string{}
	state := f.env.Store.State()
	var answers []contacts
	if len(state.MonitorProxies()) > 0 {
		answers, _ = askKeepers[contacts](ctx, f.env, api.MonitorContacts)
	}
	for _, a := range answers {
		maps.Copy(proxies, a.Unserved)
		maps.Copy(blocked, a.Blocked)
	}
	f.versions.setProxies(proxies, blocked)
	f.silence.observe(state, answers, time.Now())
}

// noteUpstream takes the zeroproxy's name from its connection, and words the finding itself.
func (f *Feature) noteUpstream(_ context.Context, c *rpc.Request[api.MonitorUpstreamRequest]) (none rpc.None, _ error) {
	name := c.Caller.ID
	if c.Caller.Identity != nil {
		name = c.Caller.Identity.Name
	}
	if !minorVersion.MatchString(c.Body.Speaks) || !minorVersion.MatchString(cmp.Or(c.Body.Server, c.Body.Speaks)) || len(name) > maxReporter {
		return none, api.Errorf(api.BadRequest, "want versions such as 7.0, from a caller whose name has at most %d bytes", maxReporter)
	}
	if err := f.env.Leads(); err != nil {
		return none, err
	}
	v := &f.versions
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expire()
	if _, known := v.upstreams[name]; !known && len(v.upstreams) >= maxUpstreams {
		return none, api.Errorf(api.RateLimited, "%d other zeroproxies already report a Zabbix server's fault", maxUpstreams)
	}
	if v.upstreams == nil {
		v.upstreams = map[string]upstream{}
	}
	v.upstreams[name] = upstream{c.Body, time.Now()}
	return none, nil
}

// Findings returns the Zabbix proxies and servers whose version is not served, and the blocked and silent ones. Only the leader knows them.
func (f *Feature) Findings() (list []api.Finding) {
	state, v := f.env.Store.State(), &f.versions
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(v.proxies)) {
		if state.MonitorProxy(name) != nil {
			list = append(list, finding.ZabbixProxyVersion.About(name,
				"Zabbix proxy %s has version %s, which the keepers do not serve: it gets no configuration", name, v.proxies[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.blocked)) {
		if state.MonitorProxy(name) != nil {
			list = append(list, finding.ZabbixProxyBlocked.About(name,
				"the batches of Zabbix proxy %s keep failing, so its values wait and can expire there: %s", name, v.blocked[name]))
		}
	}
	for _, name := range f.silence.names() {
		if state.MonitorProxy(name) != nil && v.proxies[name] == "" && v.blocked[name] == "" {
			list = append(list, finding.ZabbixProxySilent.About(name, "%s, so the keepers get no values of its hosts", silenceText(name)))
		}
	}
	v.expire()
	for _, name := range slices.Sorted(maps.Keys(v.upstreams)) {
		list = append(list, v.upstreams[name].finding(name))
	}
	return list
}
