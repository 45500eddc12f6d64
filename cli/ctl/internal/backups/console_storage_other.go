//go:build !linux || portable

package backups

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/internal/console"
)

// WithOptionalStorage gives run no storage, because the code for storages runs only on Linux.
func WithOptionalStorage(_ *app.App, cmd *cobra.Command, run func(context.Context, console.Storage) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), nil) }
	return cmd
}
