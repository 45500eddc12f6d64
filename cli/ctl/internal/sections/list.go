package sections

import (
	"context"
	"encoding/hex"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

func listCommand(a *app.App) *cobra.Command {
	var asHex, withData bool
	var limit int
	cmd := command.ConsistencyFlag(a, &cobra.Command{
		Use: "list [PREFIX]", Short: "List entries, by id and section", Args: cobra.MaximumNArgs(1),
		Long: `Lists all key-value entries, or those whose id begins with PREFIX. zeroctl reads a long
list in pages, so concurrent writes may or may not appear. With -o json, ids, sections
and data are in base64.`,
		Example: "  zeroctl section list host-\n  zeroctl section list host- --data -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := api.SectionListRequest{Data: withData}
			var err error
			if len(args) == 1 {
				if request.Prefix, err = bytesOf("PREFIX", args[0], asHex); err != nil {
					return err
				}
			}
			if withData && a.Printer.Format != printer.JSON {
				return exit.Usagef("--data goes with -o json; \"zeroctl section get\" shows the data of one")
			}
			sections, err := connection.Pages(cmd.Context(), limit, func(ctx context.Context, page api.Page) ([]api.SectionInfo, string, error) {
				var answer api.SectionListAnswer
				request.Page = page
				err := a.Conn.Read(ctx, api.SectionList, request, &answer)
				return answer.Sections, answer.Next, err
			})
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{
				JSON: map[string]any{"sections": sections},
				Text: func(t *text.Writer) {
					rows := make([][]any, len(sections))
					for i, s := range sections {
						ttl := ""
						if s.TTL != 0 {
							ttl = (time.Duration(s.TTL) * time.Second).String()
						}
						rows[i] = []any{keyText(s.ID, asHex), keyText(s.Section, asHex), view.Size(uint64(s.Size)), text.Clock(time.Unix(s.Timestamp, 0)), s.Version, s.Index, ttl}
					}
					t.Table([]string{"ID", "SECTION", "SIZE", "WRITTEN", "VERSION", "INDEX", "TTL"}, rows)
				},
			})
		},
	})
	hexFlag(cmd, &asHex)
	cmd.Flags().BoolVar(&withData, "data", false, "include the data; needs -o json")
	cmd.Flags().IntVar(&limit, "limit", 0, "maximum number of entries; 0: all, up to 100,000")
	return cmd
}

// keyText shows a key.
func keyText(key []byte, asHex bool) string {
	if asHex {
		return hex.EncodeToString(key)
	}
	return string(key)
}
