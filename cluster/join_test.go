package cluster

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// A restored keeper has a new id, and may announce itself before the upkeep has dropped the record of its namesake.
func TestAFormerMembersRecordHoldsNoName(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		n := f.group(1)[0]
		former := &fsm.RegisterMember{ID: randomID(), Name: "k1", Address: "127.0.0.1:1"}
		f.eventually("the keeper has announced itself", func() bool {
			_, err := n.Propose(t.Context(), fsm.Header{}, former)
			if err == nil {
				err = n.HandleJoin(t.Context(), n.joinRequest())
			}
			if errors.Is(err, api.ErrForbidden) {
				t.Fatal(err)
			}
			return err == nil
		})
		if n.State().Member(former.ID) != nil {
			t.Error("two members have one name")
		}
	})
}
