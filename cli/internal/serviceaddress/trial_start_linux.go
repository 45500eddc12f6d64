package serviceaddress

import (
	"errors"
	"net/netip"
)

// faultPriority keeps keepalived in the state FAULT, in which it sends nothing and takes no address.
const faultPriority = -254

// trialStart shows that this host's keepalived starts under the service's restrictions, and accepts the settings.
type trialStart struct {
	k *keepalived // nil while none runs
}

// round starts keepalived, and in a later call ends it once it has reported a state.
func (t *trialStart) round(ip netip.Addr, settings string) (passed bool, err error) {
	switch {
	case t.k == nil:
		t.k, err = startKeepalived(ip, settings, faultPriority)
		return false, err
	case t.k.hasExited():
		ended := t.k.whyEnded()
		return false, errors.Join(ended, t.close())
	}
	t.k.listen()
	if t.k.state != "FAULT" {
		return false, nil
	}
	err = t.close()
	return err == nil, err
}

func (t *trialStart) close() error {
	k := t.k
	if k == nil {
		return nil
	}
	t.k = nil
	if !k.hasExited() {
		k.kill() // a clean stop would delay the rounds of the live address for a second
	}
	return k.close()
}
