package keeper

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// A copy is refused before its first heartbeat, and while the original restarts.
func TestCopyChangesNothing(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		for original, requests := range map[*actor][]string{
			f.proxies[0]: {api.ClusterDatasourcesSwitch, api.ClientKill},
			f.agents[1]:  {api.ClonePermit, api.DonorPermit, api.BinlogNeeds, api.AdoptGTIDs, api.SectionPut, api.SectionUpdate, api.EventReport},
		} {
			twin := f.twinOf(original, "copy")
			for _, request := range requests {
				wantCode(t, request+" of a copy", send(t, twin.client, request, nil, struct{}{}, nil), api.Conflict)
				if code, why := api.CodeOf(send(t, original.client, request, nil, struct{}{}, nil)); code == api.Conflict {
					t.Errorf("%s of the original: %s", request, why)
				}
			}
			original.beat()
			twin.refusedAsTwin("beats")
			original.stop()
			original.disconnected()
			wantCode(t, "while the original restarts", send(t, twin.client, requests[0], nil, struct{}{}, nil), api.Conflict)
		}
	})
}
