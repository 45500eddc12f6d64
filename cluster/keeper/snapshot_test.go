package keeper

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// saveSnapshot is one snapshot, as an operator gets it.
func saveSnapshot(ctx context.Context, f *rig) (saved api.SnapshotSaved, data []byte, err error) {
	err = f.op.QueryStream(ctx, api.SnapshotSave, nil, []byte(`{}`), func() func([]byte) error {
		saved, data = api.SnapshotSaved{}, nil
		return func(part []byte) error {
			if saved.Index == 0 {
				return json.Unmarshal(part, &saved)
			}
			data = append(data, part...)
			return nil
		}
	})
	return saved, data, err
}

// TestSnapshotSave: whoever asks gets the whole state, from the leader, one after the other.
func TestSnapshotSave(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 3, plainDocument, tuning{})
		for i := range 5 {
			f.must(api.SectionPut, api.SectionRequest{ID: []byte("large"), Section: []byte{byte(i)}, Data: make([]byte, 60_000)}, nil)
		}
		var operators sync.WaitGroup
		for range 3 {
			operators.Go(func() {
				saved, data, err := saveSnapshot(within(t), f)
				if err != nil {
					t.Error(err)
					return
				}
				state, err := fsm.ReadSnapshot(bytes.NewReader(data))
				if err != nil {
					t.Error(err)
					return
				}
				hash := state.Hash()
				if saved.Hash != hex.EncodeToString(hash[:]) || saved.Index != state.Index() || saved.Term != state.Term() || state.Group("orders") == nil || state.SectionCount() != 5 {
					t.Errorf("%d bytes are not the state of %+v", len(data), saved)
				}
			})
		}
		operators.Wait()
		k := f.leader().keeper.Load()
		k.saving.Lock()
		defer k.saving.Unlock()
		_, err := f.op.CallAt(within(t), f.leader().address, api.SnapshotSave, nil, []byte(`{}`)) // one attempt, so that no deadline ends a retry
		wantCode(t, "while another is saved", err, api.Busy)
	})
}

// TestSnapshotWithOnlyReferences: a literal password keeps a state out of the backup storage, even in an old version.
func TestSnapshotWithOnlyReferences(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		save := func(password string) error {
			content := "basic: {config_name: shop, user: probe, password: '" + password + "'}\nhost_groups: [{name: g, write: 'a:1'}]\n" +
				"users: [{name: app, password: '${env:APP}', host_group: g}]"
			f.must(api.ConfigPush, api.ConfigPushRequest{Content: content}, nil)
			return f.op.QueryStream(within(t), api.SnapshotSave, nil, []byte(`{"onlyReferences":true}`), func() func([]byte) error {
				return func([]byte) error { return nil }
			})
		}
		if err := save("${env:PROBE}"); err != nil {
			t.Fatal(err)
		}
		for _, password := range []string{"hunter2", "${env:PROBE}"} {
			if err := save(password); !errors.Is(err, api.ErrForbidden) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("after a push with %s: %v", password, err)
			}
		}
	})
}
