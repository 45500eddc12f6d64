package settings

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// resolveEvery is how soon the list follows a name's new address.
	resolveEvery   = 30 * time.Second
	resolveTimeout = 5 * time.Second
)

// proxyHosts is the value of tuning.ProxyHosts for a cluster's database hosts.
type proxyHosts struct {
	hosts []string
	list  string
	at    time.Time
}

// listOf returns that value, or false until the hosts are resolved.
func (f *Rollouts) listOf(cluster string, hosts []string) (string, bool) {
	cached, _ := f.listed.Load(cluster)
	known, _ := cached.(proxyHosts)
	return known.list, slices.Equal(known.hosts, hosts)
}

// keepProxyHosts resolves the database hosts of each cluster with client_address: auto, so that no order waits for DNS.
func (f *Rollouts) keepProxyHosts(ctx context.Context) {
	for wait.Tick(ctx, lookEvery) {
		for cluster, cached := range f.parsed.Range {
			hosts := cached.(parsedConfig).hosts
			former, _ := f.listed.Load(cluster)
			last, _ := former.(proxyHosts)
			same := slices.Equal(last.hosts, hosts)
			if len(hosts) == 0 || same && time.Since(last.at) < resolveEvery {
				continue
			}
			limited, cancel := context.WithTimeout(ctx, resolveTimeout)
			list, err := resolve.List(limited, hosts)
			cancel()
			if err != nil && same {
				list = last.list
			} else if err != nil {
				f.env.Log.Warn("proxy_protocol_networks lacks a database host until its name resolves", "error", err)
			}
			f.listed.Store(cluster, proxyHosts{hosts, list, time.Now()})
		}
	}
}
