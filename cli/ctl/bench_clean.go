package ctl

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/transport/api"
)

// cleanAtOnce is the maximum number of changes in one log entry.
const cleanAtOnce = 128

// cleanAnswer is the JSON of "bench clean".
type cleanAnswer struct {
	Deleted int `json:"deleted"`
}

func (a *app) benchCleanCommand() *cobra.Command {
	return &cobra.Command{
		Use: "clean", Short: "Delete the entries that benchmarks wrote", Args: cobra.NoArgs,
		Long: `Deletes every key-value entry whose id begins with "` + bench.KeyPrefix + `", 128 per log entry.
After an error, run the command again to delete the rest.`,
		Example: "  zeroctl bench clean",
		RunE: func(cmd *cobra.Command, _ []string) error {
			done := a.progress("deleting sections")
			defer done()
			deleted, err := a.cleanBench(cmd.Context())
			done()
			if err != nil {
				return fmt.Errorf("after %d sections were deleted: %w", deleted, err)
			}
			return a.answer(output{JSON: cleanAnswer{deleted}, Text: func(t *text) { t.Line("%d sections deleted", deleted) }})
		},
	}
}

// cleanBench deletes page after page until there is none.
func (a *app) cleanBench(ctx context.Context) (deleted int, err error) {
	for {
		var page api.SectionListAnswer
		request := api.SectionListRequest{Prefix: []byte(bench.KeyPrefix), Page: api.Page{Limit: cleanAtOnce}}
		if err := a.read(ctx, api.SectionList, request, &page); err != nil || len(page.Sections) == 0 {
			return deleted, err
		}
		changes := make([]api.SectionChange, len(page.Sections))
		for i, s := range page.Sections {
			changes[i] = api.SectionChange{Do: api.DoDelete, ID: s.ID, Section: s.Section}
		}
		if err := a.write(ctx, 0, api.SectionUpdate, api.SectionUpdateRequest{Changes: changes}, nil); err != nil {
			return deleted, err
		}
		deleted += len(changes)
	}
}
