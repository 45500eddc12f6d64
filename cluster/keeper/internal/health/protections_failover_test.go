package health

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestFailoverNeedsAReplicaThatApplies(t *testing.T) {
	recorded := []string{"a", "b", "c"}
	broken := []api.Finding{finding.ReplicationBroken.About("b", "1032"), finding.ReplicationBroken.About("c", "1032")}
	if allBroken(recorded, "a", broken[:1]) || !allBroken(recorded, "a", broken) {
		t.Error("the protection must end with the last replica that applies")
	}
}
