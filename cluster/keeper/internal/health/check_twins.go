package health

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkTwins reports the processes that the leader refuses, because a running process has their name.
func (r *Reporter) checkTwins(out *report) {
	if !r.leading() {
		return
	}
	for _, twin := range r.Twins() {
		switch twin.Role {
		case api.RoleAgent:
			out.add(finding.TwinAgent.About(twin.Name, "a second agent for the server %s runs on %s: the keepers refuse it, and the first one keeps serving",
				twin.Name, twin.Host))
		case api.RoleNode:
			out.add(finding.TwinNode.About(twin.Name, "a second node named %s runs on %s, at %s: it refuses logins, and the first one keeps serving",
				twin.Name, twin.Host, twin.Address))
		default:
			out.add(finding.TwinProxy.About(twin.Name, "a second proxy named %s runs on %s, at %s: its clients cannot write, and the first one keeps serving",
				twin.Name, twin.Host, twin.Address))
		}
	}
}
