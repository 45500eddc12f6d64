package serviceaddress

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

func TestAnInterfaceWithoutBroadcastIsNamed(t *testing.T) {
	_, err := locate(netip.MustParseAddr("127.0.0.100")) // loopback has none either
	if !errors.Is(err, ErrOutside) || !strings.Contains(err.Error(), "has no broadcast") {
		t.Error(err)
	}
}
