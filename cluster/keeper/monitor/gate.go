package monitor

import (
	"errors"
	"net"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/transport/api"
)

var errClosed = errors.New("the fleet is closed, and the keepers' port takes no Zabbix requests: " +
	"use the port of zerokeeper --zabbix-listen, or ask an operator for `zeroctl trust allow --keep zabbix`")

// gate admits Zabbix programs to the machine port. They have no certificate of the fleet, so a closed fleet needs a rule for them.
type gate struct{ env *feature.Env }

// Admit implements exchange.Gate.
func (g gate) Admit(remote net.Addr) error {
	if roster := g.env.Trust.Roster(); roster.Mode == api.TrustClosed && !roster.Plain.Zabbix {
		return errClosed
	}
	g.env.NotePlain(api.PlainZabbix, remote, "")
	return nil
}
