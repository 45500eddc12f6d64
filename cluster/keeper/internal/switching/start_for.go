package switching

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// StartFor starts a switch in the name of an operator who has asked for it earlier, as part of longer work.
func (sw *Switches) StartFor(ctx context.Context, operator string, body api.SwitchStartRequest) error {
	_, err := sw.start(ctx, &rpc.Request[api.SwitchStartRequest]{Body: body, Raw: new(wire.Request), Caller: wire.Principal{ID: operator}})
	return err
}
