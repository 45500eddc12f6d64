//go:build linux && !portable

package link

import (
	"testing"

	"github.com/zerokeeper/zero/proxy/ingress"
)

func TestServiceALPNIsTheFramePorts(t *testing.T) {
	if serviceALPN != ingress.ServiceALPN {
		t.Errorf("a client offers %q, and the frame port expects %q", serviceALPN, ingress.ServiceALPN)
	}
}
