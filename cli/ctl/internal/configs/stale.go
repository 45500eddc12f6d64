package configs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// lookBack is how many versions in a row may be no nearer to a file before the search for its origin ends.
const lookBack = 30

// refusingEdition is the first in which an old file can be refused. Released scripts expect only a warning.
const refusingEdition = 2

// lineCounts counts a document's lines, without their indentation. It leaves out comments and empty lines.
type lineCounts map[string]int

func countLines(content string) lineCounts {
	counts := lineCounts{}
	for line := range strings.Lines(content) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			counts[line]++
		}
	}
	return counts
}

// minus returns the lines that c has more often or less often than other.
func (c lineCounts) minus(other lineCounts) lineCounts {
	difference := maps.Clone(c)
	for line, n := range other {
		difference[line] -= n
	}
	maps.DeleteFunc(difference, func(_ string, n int) bool { return n == 0 })
	return difference
}

func (c lineCounts) size() (lines int) {
	for _, n := range c {
		lines += max(n, -n)
	}
	return lines
}

// overlaps reports whether two differences both add a line, or both remove one.
func (c lineCounts) overlaps(other lineCounts) bool {
	for line, n := range c {
		if n*other[line] > 0 {
			return true
		}
	}
	return false
}

// undone is a version whose change a file would take back.
type undone struct {
	api.ConfigInfo
	edit bool // it changed one part, so nobody's file has that change
}

func (u undone) String() string {
	line := fmt.Sprintf("undoes version %s, by %s at %s UTC", u.ConfigID, u.Author, text.Clock(u.Time))
	if u.Comment != "" {
		line += ": " + u.Comment
	}
	return line
}

// undoneBy takes the version that is nearest to a file as its origin, and returns the later ones whose changes the file lacks.
// The file has got the sections that a push keeps, so each version gets them too.
func undoneBy(ctx context.Context, a *app.App, live *api.ConfigShowAnswer, content string) (list []undone, _ error) {
	versions, err := listConfigs(ctx, a, live.Cluster, 0)
	if err != nil {
		return nil, err
	}
	versions = versions[max(0, slices.IndexFunc(versions, func(v api.ConfigInfo) bool { return v.ConfigID == live.ConfigID })):]
	file := countLines(content)
	differences, origin := []lineCounts{countLines(live.Content).minus(file)}, 0
	for i := 1; i < len(versions) && i <= origin+lookBack && len(differences[origin]) > 0; i++ {
		older, err := Version(ctx, a, api.ConfigShowRequest{Cluster: live.Cluster, ConfigID: versions[i].ConfigID})
		if err != nil {
			return nil, err
		}
		if kept, _, err := confedit.KeepSections(older.Content, live.Content); err == nil { // an unreadable version is compared as it is
			older.Content = kept
		}
		differences = append(differences, countLines(older.Content).minus(file))
		if differences[i].size() < differences[origin].size() {
			origin = i
		}
	}
	for i, v := range versions[:origin] {
		if !differences[i].minus(differences[i+1]).overlaps(differences[0]) {
			continue
		}
		before, err := conf.ParseVersion(versions[i+1].ConfigID)
		if err != nil {
			return nil, err
		}
		list = append(list, undone{v, v.Of == "" && before.NextEdit().String() == v.ConfigID})
	}
	return list, nil
}

// judgeUnasked decides about a push that nobody confirms. A script may go back to an earlier file of its own, and with --edit
// to an earlier value. It needs --yes or --expect to take back what a command has changed.
func judgeUnasked(a *app.App, name string, f pushFlags, live *api.ConfigShowAnswer, next *conf.Config, lost []undone) error {
	refused := !f.yes && f.expect == "" && slices.ContainsFunc(lost, func(u undone) bool { return u.edit })
	if refused {
		was, err := parseStored(live)
		if err != nil {
			return err
		}
		refused = was.Edition >= refusingEdition && (!f.edit || len(conf.Removals(was, next)) > 0)
	}
	var lines strings.Builder
	for _, u := range lost {
		fmt.Fprintf(&lines, "\n  %s", u)
		if !refused {
			a.Printer.Warn("%s %s", name, u)
		}
	}
	if !refused {
		return nil
	}
	return &exit.Error{Code: exit.Refused, API: api.Conflict, Err: fmt.Errorf("nothing was published, because %s lacks later changes. It%s\n"+
		"Repeat your change with `zeroctl config edit`, or add --yes to undo those", name, &lines)}
}
