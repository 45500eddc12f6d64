package setup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/cli/internal/serviceaddress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

func TestJudgeTrial(t *testing.T) {
	host := func(name string, state api.AddressState, hears ...string) api.Proxy {
		return api.Proxy{ID: name, Connected: true, ServiceAddress: &api.AddressReport{Own: name, State: state, Hears: hears, Fault: "why"}}
	}
	good, outside := host("a", api.AddressStandby, "b"), host("", api.AddressOutside)
	outside.ServiceAddress.Fault = serviceaddress.ErrOutside.Error()
	for _, c := range []struct {
		proxies []api.Proxy
		want    string
		final   bool
	}{
		{[]api.Proxy{good, host("b", api.AddressStandby, "a"), outside, {ID: "away"}}, "<nil>", false},
		{[]api.Proxy{good, host("b", api.AddressStandby)}, "b gets no VRRP packets from a", false},
		{[]api.Proxy{good, {ID: "old", Connected: true}}, "old has not checked", false},
		{[]api.Proxy{host("a", api.AddressUnfit), host("b", api.AddressUnfit)}, "on a why; on b why", true},
		{[]api.Proxy{outside}, "outside the hosts' network", true},
		{[]api.Proxy{host("a", api.AddressOutside)}, "no host can hold it: on a why", true},
	} {
		err := judgeTrial(c.proxies)
		if _, isFinal := errors.AsType[final](err); !strings.Contains(fmt.Sprint(err), c.want) || isFinal != c.final {
			t.Errorf("%v (final: %v), want %q", err, isFinal, c.want)
		}
	}
}

func TestFaultOfAnEarlierTrialIsNotFinal(t *testing.T) {
	for first, want := range map[api.AddressState]bool{api.AddressChecking: true, api.AddressUnfit: false} {
		var trial addressTrial
		var err error
		for _, state := range []api.AddressState{first, api.AddressUnfit} {
			err = trial.judge([]api.Proxy{{Connected: true, ServiceAddress: &api.AddressReport{State: state}}})
		}
		if _, isFinal := errors.AsType[final](err); err == nil || isFinal != want {
			t.Errorf("after the first answer %s: %v (final: %v)", first, err, isFinal)
		}
	}
}

// addressKeepers store a configuration, and have one proxy that reports a fixed state of its service address.
type addressKeepers struct {
	text   string
	state  api.AddressState
	pushed func() error // follows the first push
}

func withServiceAddress(address string) string {
	text := "host_groups: [{name: g, write: 'a:1'}]\nbasic:\n  config_name: site\n  user: probe\n  password: ${env:PROBE}\n"
	if address != "" {
		text += "  service_address: " + address + "\n"
	}
	return text
}

func (k *addressKeepers) Read(ctx context.Context, _ string, _, out any) error {
	c, err := conf.Parse([]byte(k.text), conf.Options{})
	if err != nil {
		return err
	}
	switch out := out.(type) {
	case *api.ConfigShowAnswer:
		out.Content = k.text
	case *api.ClusterViewAnswer:
		out.Groups = []api.Group{{Cluster: c.Name, ServiceAddress: c.ServiceAddress}}
		out.Proxies = []api.Proxy{{ID: "db1", ServiceAddress: &api.AddressReport{Address: c.ServiceAddress, State: k.state}}}
	}
	return ctx.Err()
}

func (k *addressKeepers) Write(_ context.Context, _ string, in, _ any) error {
	k.text = in.(api.ConfigPushRequest).Content
	pushed := k.pushed
	k.pushed = func() error { return nil }
	return pushed()
}

func (*addressKeepers) Close() error { return nil }

func TestFailedServiceAddressDoesNotStay(t *testing.T) {
	const old, asked, foreign = "10.0.0.99:6033", "10.0.0.100:6033", "10.0.0.101:6033"
	for name, c := range map[string]struct {
		before, meanwhile, want string
		state                   api.AddressState
		interrupted             bool
		answer                  error
	}{
		"taken":                 {before: old, state: api.AddressHeld, want: asked},
		"the first address":     {state: api.AddressUnfit},
		"a replacement":         {before: old, state: api.AddressUnfit, want: old},
		"Ctrl-C":                {before: old, state: api.AddressChecking, interrupted: true, want: old},
		"a lost answer":         {answer: api.Errorf(api.OutcomeUnknown, "no leader")},
		"another's later value": {before: old, meanwhile: foreign, state: api.AddressHeld, want: foreign},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			if c.interrupted {
				time.AfterFunc(time.Second, interrupt)
			}
			k := &addressKeepers{text: withServiceAddress(c.before), state: c.state}
			k.pushed = func() error {
				if c.meanwhile != "" {
					k.text = withServiceAddress(c.meanwhile)
				}
				return c.answer
			}
			f := &fleet{client: k}
			outcome := f.changeServiceAddress(ctx, "site", asked)
			v, err := f.view(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if got := v.Groups[0].ServiceAddress; got != c.want || (outcome == nil) != (got == asked) {
				t.Errorf("%s: the address is %q, want %q; the command says: %v", name, got, c.want, outcome)
			}
		})
	}
}
