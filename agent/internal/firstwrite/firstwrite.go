package firstwrite

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	look  = 50 * time.Millisecond // between two reads of the state in memory
	again = 5 * time.Second       // after a failure
)

// Writer logs the first transaction.
type Writer struct {
	State func() mysql.State
	Leads func() bool // the server is the open primary of a group with other servers
	Write func(context.Context) error
	Log   hclog.Logger
}

// Run returns once the server has had a transaction. It therefore never writes after an operator has reset the GTIDs.
func (w Writer) Run(ctx context.Context) {
	for pause := look; wait.Sleep(ctx, pause); {
		s := w.State()
		if s.GTIDBinlogPos != "" || s.GTIDSlavePos != "" {
			return
		}
		waits := s.SemiSync.SourceEnabled && s.SemiSync.Clients == 0 // a waiting commit would block the first replica's clone
		pause = look
		if !s.Reachable || !s.Open() || waits || !w.Leads() {
			continue
		}
		err := w.Write(ctx)
		if err == nil {
			return
		}
		w.Log.Warn("the group's first transaction was not written, and a switch needs one", "error", err)
		pause = again
	}
}
