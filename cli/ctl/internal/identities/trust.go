package identities

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
)

// Command is "zeroctl trust".
func Command(a *app.App) *cobra.Command {
	return command.Parent("trust", "Identities, and whom the fleet lets in",
		initCommand(a), statusCommand(a), listCommand(a),
		tokenCommand(a), standingCommand(a), revokeCommand(a), unbarCommand(a), withdrawCommand(a),
		requestCommand(a), issueCommand(a), acceptCommand(a),
		renewCommand(a), rotateKeysCommand(a), rotateCACommand(a), rotationCommand(a),
		closeCommand(a), reopenCommand(a), allowCommand(a),
	)
}

// writeTrust sends a change of the trust.
func writeTrust(ctx context.Context, a *app.App, name string, in, out any) error {
	if err := a.Conn.NeedIdentity(); err != nil {
		return err
	}
	return a.Conn.Write(ctx, confirmWait, name, in, out)
}
