package snapshots

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/rpc"
)

// askLimit bounds the questions of one look at the keepers.
const askLimit = 5 * time.Second

// source is where snapshots come from.
type source interface {
	live(ctx context.Context, group string) (live, error)
	// save streams the state into the writer from open, and returns the state's index. An interrupted stream calls open again.
	save(ctx context.Context, open func() (io.Writer, error)) (index uint64, err error)
}

// live is what the keepers serve now.
type live struct {
	clusterID string
	config    api.ConfigShowAnswer
}

// heldBy reports whether a snapshot has this configuration of these keepers.
func (l live) heldBy(m Manifest) bool {
	return m.ClusterID == l.clusterID && m.Cluster == l.config.Cluster && m.ConfigID == l.config.ConfigID
}

// keepers is the source that asks the leader.
type keepers struct{ client *transport.Client }

func (k keepers) live(ctx context.Context, group string) (l live, err error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var groups api.GroupListAnswer
	if err := rpc.Call(ctx, k.client.Query, api.GroupList, nil, api.GroupListRequest{Name: group}, &groups); err != nil {
		return l, fmt.Errorf("ask the keepers for host group %s: %w", group, err)
	}
	if len(groups.Groups) != 1 {
		return l, fmt.Errorf("the keepers know %d host groups named %s", len(groups.Groups), group)
	}
	if err := rpc.Call(ctx, k.client.Query, api.ConfigShow, nil, api.ConfigShowRequest{Cluster: groups.Groups[0].Cluster}, &l.config); err != nil {
		return l, fmt.Errorf("ask the keepers for the configuration: %w", err)
	}
	var status api.NodeStatusAnswer
	if err := rpc.Call(ctx, k.client.Query, api.NodeStatus, nil, struct{}{}, &status); err != nil {
		return l, fmt.Errorf("ask the keepers for their cluster id: %w", err)
	}
	if l.clusterID = status.ClusterID; l.clusterID == "" {
		return l, fmt.Errorf("keeper %s does not know its cluster id yet", status.Name)
	}
	return l, nil
}

func (k keepers) save(ctx context.Context, open func() (io.Writer, error)) (uint64, error) {
	request, err := json.Marshal(api.SnapshotSaveRequest{OnlyReferences: true})
	if err != nil {
		return 0, err
	}
	// A call without a deadline would get a short one. The caller ends a stream that stalls.
	ctx, cancel := context.WithTimeout(ctx, 24*time.Hour)
	defer cancel()
	var saved api.SnapshotSaved
	var to io.Writer // nil until the stream's header has come
	err = k.client.QueryStream(ctx, api.SnapshotSave, nil, request, func() func([]byte) error {
		to = nil
		return func(part []byte) (err error) {
			progress.Note(ctx)
			if to != nil {
				_, err = to.Write(part)
			} else if err = json.Unmarshal(part, &saved); err == nil {
				to, err = open()
			}
			if err != nil {
				return api.Errorf(api.DataRead, "%v", err)
			}
			return nil
		}
	})
	if err == nil && to == nil {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return 0, fmt.Errorf("save the keepers' state: %w", err)
	}
	return saved.Index, nil
}
