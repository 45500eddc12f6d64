package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// status returns nil if `zeroctl status` exits with 0. With an early release's agents it may, and must, complain of nothing but their age.
func (d *Data) status(ctx context.Context) error {
	if !release.Early(d.plan.Released) {
		return d.zeroctl(ctx, "status")
	}
	result, err := d.fleet.Zeroctl(ctx, "status", "-o", "json")
	if err != nil {
		return err
	}
	var answer struct{ Findings []api.Finding }
	if err := json.Unmarshal([]byte(result.Stdout), &answer); err != nil {
		return fmt.Errorf("zeroctl status exits with %d: %w: %s", result.Code, err, result.Stderr)
	}
	outdated := func(f api.Finding) bool { return f.Kind == string(finding.AgentOutdated) }
	if !slices.ContainsFunc(answer.Findings, outdated) {
		return fmt.Errorf("zeroctl status does not name the released agents: %q", finding.Problems(answer.Findings))
	}
	if others := finding.Problems(slices.DeleteFunc(answer.Findings, outdated)); len(others) > 0 {
		return fmt.Errorf("zeroctl status: %q", others)
	}
	return nil
}
