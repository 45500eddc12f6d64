package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// largestParts is how many kinds of files a volume's line names without --all.
const largestParts = 2

// diskTable shows a line for each volume. In a large fleet it shows only those that are short of space.
func diskTable(t *text.Writer, cluster *api.ClusterViewAnswer, all bool) {
	disks := view.Disks(cluster.Agents, cluster.KeeperDisks)
	if !all && len(cluster.Groups) > manyGroups {
		disks = slices.DeleteFunc(disks, func(d view.Disk) bool { return d.Severity == "" })
	}
	if len(disks) == 0 {
		return
	}
	var rows [][]any
	for _, d := range disks {
		rows = append(rows, diskRow(d, all))
	}
	t.Title("DISKS")
	t.Table([]string{"NAME", "VOLUME", "USED", "FREE", "FULL IN", "FILLED BY"}, rows)
}

func diskRow(d view.Disk, all bool) []any {
	name, parts := d.Name, d.Contents.Parts()
	if all {
		name = fmt.Sprintf("%s (%s)", d.Path, strings.Join(d.Holds, ", "))
	} else {
		parts = parts[:min(len(parts), largestParts)]
	}
	if d.Unknown != "" {
		return []any{d.Owner, name, "", "", "", "unknown: " + d.Unknown}
	}
	used := text.Cell{Text: fmt.Sprintf("%.0f%%", 100*d.Share())}
	if d.Severity != "" {
		used.Style = text.Bad
	}
	var contents []string
	for _, part := range parts {
		contents = append(contents, part.String())
	}
	return []any{d.Owner, name, used, view.Size(uint64(d.FreeBytes)), d.FullIn(), strings.Join(contents, ", ")}
}
