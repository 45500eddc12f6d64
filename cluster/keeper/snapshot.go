package keeper

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// savingTime limits a snapshot download, which pins an old state in memory and blocks other downloads. zeroctl waits as long.
const savingTime = 10 * time.Minute

// snapshotSave streams the whole state, whose size has no limit.
func (k *Keeper) snapshotSave(ctx context.Context, c *rpc.Request[api.SnapshotSaveRequest]) (wire.StreamFunc, error) {
	state, err := feature.Read(ctx, k.env, c)
	if err != nil {
		return nil, err
	}
	own, err := scope.AgentGroup(state, c.Caller)
	if err != nil {
		return nil, err
	}
	if (c.Body.OnlyReferences || own != nil) && k.cfg.Dev {
		for _, v := range state.Configs("") {
			if _, err := conf.Parse(v.Content, conf.Options{}); err != nil {
				return nil, api.Errorf(api.Forbidden, "version %s of cluster %s has a literal password, which must not be copied", v.ConfigID, v.Cluster)
			}
		}
	}
	return func(ctx context.Context, to *wire.Sink) error {
		if !k.saving.TryLock() {
			return api.Errorf(api.Busy, "another snapshot is being saved from this keeper")
		}
		defer k.saving.Unlock()
		ctx, cancel := context.WithTimeout(ctx, savingTime)
		defer cancel()
		hash := k.cfg.Store.Resting(state).Hash()
		saved, err := json.Marshal(api.SnapshotSaved{Index: state.Index(), Term: state.Term(), Hash: hex.EncodeToString(hash[:])})
		if err != nil {
			return fmt.Errorf("save snapshot: %w", err)
		}
		if err := to.Send(saved); err != nil {
			return err
		}
		_, err = k.cfg.Store.Resting(state).WriteTo(rpc.Writer(ctx, to))
		return err
	}, nil
}
