package link

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestOnlyAnotherFleetsStandingFilePreventsTheStart(t *testing.T) {
	t.Parallel()
	k, d := newKeeper(t, api.TrustClosed), newDaemon(t, false)
	d.give(t, k.ca.StandingToken(api.RoleProxy).File())
	stop := d.start(t, k, "p1")
	eventually(t, "an identity", func() bool { return d.key() != "" })
	stop()
	key, claim, other := d.key(), d.member.claim, must(trust.NewAuthority("shop.eu"))
	d.give(t, other.StandingToken(api.RoleProxy).File())
	if err := d.OpenTrust(d.data, claim, d.log.logger()); err == nil || !strings.Contains(err.Error(), "is for the fleet shop.eu") {
		t.Errorf("a directory of another fleet: %v", err)
	}
	nextCA := must(trust.NewAuthority(k.ca.Fleet()))
	for _, j := range []*trust.Join{nextCA.StandingToken(api.RoleProxy), trust.NewToken(other.Hash(), api.RoleProxy)} {
		d.give(t, j.File())
		d.open(t, claim)
		if d.key() != key {
			t.Errorf("%v has changed the identity", j)
		}
	}
}
