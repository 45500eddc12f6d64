package switches

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// explainPlanned adds the finding about a dead primary to the error of a planned switch, which needs a running one.
func explainPlanned(ctx context.Context, a *app.App, group string, failure error) error {
	if code := exit.Of(failure); code != exit.Refused && code != exit.Failed || exit.Transient(failure) || ctx.Err() != nil {
		return failure
	}
	var cluster api.ClusterViewAnswer
	if a.Conn.Read(ctx, api.ClusterView, struct{}{}, &cluster) != nil {
		return failure // it matters more than the failed read
	}
	for _, f := range cluster.Findings {
		if (f.Kind == string(finding.PrimaryDown) || f.Kind == string(finding.PrimaryEmpty)) && f.Group == group {
			return fmt.Errorf("%w\nA switchover needs a working primary, and %s", failure, finding.Lines([]api.Finding{f})[0])
		}
	}
	return failure
}
