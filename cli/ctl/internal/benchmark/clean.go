package benchmark

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// cleanAtOnce is the maximum number of changes in one log entry.
const cleanAtOnce = 128

// cleanAnswer is the JSON of "bench clean".
type cleanAnswer struct {
	Deleted int `json:"deleted"`
}

func cleanCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "clean", Short: "Delete the entries that benchmarks wrote", Args: cobra.NoArgs,
		Long: `Deletes every key-value entry whose id begins with "` + bench.KeyPrefix + `", 128 per log entry.
After an error, run the command again to delete the rest.`,
		Example: "  zeroctl bench clean",
		RunE: func(cmd *cobra.Command, _ []string) error {
			done := a.Printer.Progress("deleting sections")
			defer done()
			deleted, err := cleanBench(cmd.Context(), a)
			done()
			if err != nil {
				return fmt.Errorf("after %d sections were deleted: %w", deleted, err)
			}
			return a.Printer.Answer(printer.Output{JSON: cleanAnswer{deleted}, Text: func(t *text.Writer) { t.Line("%d sections deleted", deleted) }})
		},
	}
}

// cleanBench deletes page after page until there is none.
func cleanBench(ctx context.Context, a *app.App) (deleted int, err error) {
	for {
		var page api.SectionListAnswer
		request := api.SectionListRequest{Prefix: []byte(bench.KeyPrefix), Page: api.Page{Limit: cleanAtOnce}}
		if err := a.Conn.Read(ctx, api.SectionList, request, &page); err != nil || len(page.Sections) == 0 {
			return deleted, err
		}
		changes := make([]api.SectionChange, len(page.Sections))
		for i, s := range page.Sections {
			changes[i] = api.SectionChange{Do: api.DoDelete, ID: s.ID, Section: s.Section}
		}
		if err := a.Conn.Write(ctx, 0, api.SectionUpdate, api.SectionUpdateRequest{Changes: changes}, nil); err != nil {
			return deleted, err
		}
		deleted += len(changes)
	}
}
