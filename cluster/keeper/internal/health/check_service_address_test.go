package health

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

func TestJudgeServiceAddress(t *testing.T) {
	host := func(name string, state api.AddressState, hears string) api.AddressReport {
		return api.AddressReport{Own: name, State: state, Hears: strings.Fields(hears)}
	}
	holder, spare, unfit := host("a", api.AddressHeld, "b"), host("b", api.AddressStandby, "a"), host("c", api.AddressUnfit, "")
	for name, c := range map[string]struct {
		hosts []api.AddressReport
		want  string
	}{
		"well":                       {[]api.AddressReport{holder, spare, host("c", api.AddressOutside, "")}, ""},
		"no proxy is heard":          {nil, ""},
		"only peers hear the holder": {[]api.AddressReport{{Own: "b", State: api.AddressStandby, Holder: "a"}}, ""},
		"nobody":                     {[]api.AddressReport{spare, unfit}, "critical service-address-unheld"},
		"two":                        {[]api.AddressReport{holder, host("b", api.AddressHeld, "")}, "critical service-address-shared"},
		"no spare":                   {[]api.AddressReport{holder, unfit}, "warning service-address-no-spare"},
		"a spare that is not heard":  {[]api.AddressReport{host("a", api.AddressHeld, ""), spare}, "warning service-address-no-spare"},
		"one of two spares":          {[]api.AddressReport{holder, spare, unfit}, "note service-address-no-spare"},
	} {
		reports, got := map[string]api.AddressReport{}, ""
		for _, h := range c.hosts {
			reports[h.Own] = h
		}
		var trouble addressTrouble
		if early := trouble.lasting(judgeServiceAddress("x", reports), time.Unix(1, 0)); len(early) > 0 {
			t.Errorf("%s: %v before a move could end", name, early)
		}
		for _, f := range trouble.lasting(judgeServiceAddress("x", reports), time.Unix(1, 0).Add(addressMoves)) {
			got += string(f.Severity) + " " + f.Kind
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
