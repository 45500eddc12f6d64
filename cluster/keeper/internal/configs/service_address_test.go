package configs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestNewServiceAddressIsTried(t *testing.T) {
	type states = []api.AddressState
	const first, second, third = "10.0.0.100:6033", "10.0.0.101:6033", "10.0.0.102:6033"
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, noEdition)
		for _, c := range []struct {
			address string
			hosts   states
			stored  string
			says    string
		}{
			{first, states{api.AddressUnfit, api.AddressOutside}, "", "on p0 why; on p1 why"},
			{first, states{api.AddressUnfit, api.AddressStandby}, first, ""},
			{second, states{api.AddressUnfit}, first, "nothing was published"},
			{"10.0.0.100:6034", states{api.AddressUnfit}, "10.0.0.100:6034", ""},
			{second, states{api.AddressUnfit, api.AddressChecking}, second, "no host has shown"},
			{third, nil, third, "no host has shown"},
		} {
			began := time.Now()
			s.TryAddress = func(api.AddressTryRequest) (proxies []api.Proxy) {
				for i, state := range c.hosts {
					if time.Since(began) < time.Duration(i+1)*time.Second {
						state = api.AddressChecking
					}
					proxies = append(proxies, api.Proxy{ID: fmt.Sprint("p", i), Connected: true, ServiceAddress: &api.AddressReport{State: state, Fault: "why"}})
				}
				return append(proxies, api.Proxy{ID: "away"})
			}
			content := strings.Replace(noEdition, "probe", "probe, service_address: '"+c.address+"'", 1)
			answer, err := s.push(t.Context(), &rpc.Request[api.ConfigPushRequest]{Raw: &wire.Request{}, Body: api.ConfigPushRequest{Content: content}})
			said, stored := fmt.Sprint(answer.Warnings, err), fleet.ServiceAddress(s.store.State(), "site")
			if stored != c.stored || (err == nil) != (stored == c.address) || !strings.Contains(said, c.says) {
				t.Errorf("%s with the hosts %v stores %q and says %s; want %q and %q", c.address, c.hosts, stored, said, c.stored, c.says)
			}
		}
	})
}

func TestFormerAddressNeedsNoTrialUnlessThePresentOneIsHeld(t *testing.T) {
	const first, second = "10.0.0.100:6033", "10.0.0.101:6033"
	with := func(address string) string {
		return strings.Replace(noEdition, "probe", "probe, service_address: '"+address+"'", 1)
	}
	for held, want := range map[bool]string{false: first, true: second} {
		simnet.Bubble(t, func(t *testing.T) {
			s, state := newSite(t, noEdition), api.AddressStandby
			s.AddressIsHeld = func(string) bool { return held }
			s.TryAddress = func(api.AddressTryRequest) []api.Proxy {
				return []api.Proxy{{Connected: true, ServiceAddress: &api.AddressReport{State: state}}}
			}
			s.tryPush(t, with(first), "", nil)
			s.tryPush(t, with(second), "", nil)
			state = api.AddressUnfit
			_, err := s.push(t.Context(), &rpc.Request[api.ConfigPushRequest]{Raw: &wire.Request{}, Body: api.ConfigPushRequest{Content: with(first)}})
			if stored := fleet.ServiceAddress(s.store.State(), "site"); stored != want || (err != nil) != held {
				t.Errorf("with held=%v, the return stores %q and says %v; want %q", held, stored, err, want)
			}
		})
	}
}

func TestMendedHostPassesARepeatedPush(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s, began := newSite(t, noEdition), time.Now()
		s.TryAddress = func(api.AddressTryRequest) []api.Proxy {
			state := api.AddressUnfit
			if time.Since(began) > 4*time.Second {
				state = api.AddressStandby
			}
			return []api.Proxy{{Connected: true, ServiceAddress: &api.AddressReport{State: state}}}
		}
		s.tryPush(t, strings.Replace(noEdition, "probe", "probe, service_address: '10.0.0.100:6033'", 1), "", nil)
	})
}
