//go:build linux && !portable

package backups

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/backup/snapshots"
	backupstore "github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// inventory is the answer of "zeroctl backup list" without a host group.
type inventory struct {
	Groups []storedGroup `json:"groups"`
}

// storedGroup sums up a host group's archive.
type storedGroup struct {
	Name     string          `json:"name"`
	Backups  int             `json:"backups"`
	Stored   int64           `json:"stored"` // bytes of the full backups and binary logs
	Ranges   []timeRange     `json:"ranges"` // what --to-time can reach, oldest first
	ToGTID   string          `json:"toGtid"` // where a restore without a target ends
	Versions []string        `json:"serverVersions"`
	Keepers  []storedKeepers `json:"keepers"` // the cluster with the newest snapshot is last
	Problems []string        `json:"problems"`
}

type timeRange struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// storedKeepers sums up the snapshots of one keeper group.
type storedKeepers struct {
	ClusterID string    `json:"clusterId"`
	Snapshots int       `json:"snapshots"`
	Oldest    time.Time `json:"oldest"`
	Newest    time.Time `json:"newest"`
	Cluster   string    `json:"cluster"` // name and version of the newest snapshot's configuration
	ConfigID  string    `json:"configId"`
}

// archiveParts are the names directly below a host group that make it an archive.
var archiveParts = []string{"owner.json", "primary.json", "full", "binlog", "keepers"}

// groupsIn returns the host groups that have an archive in a storage.
func groupsIn(ctx context.Context, storage backupstore.Store) (groups []string, _ error) {
	_, dirs, err := backupstore.ListDir(ctx, storage, "")
	for _, dir := range dirs {
		name, err := url.PathUnescape(strings.ReplaceAll(dir, "=", "%"))
		if err != nil || backupstore.Name(name) != dir {
			continue
		}
		objects, keys, err := backupstore.ListDir(ctx, storage, dir)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			keys = append(keys, o.Key)
		}
		if slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(archiveParts, path.Base(key)) }) {
			groups = append(groups, name)
		}
	}
	return groups, err
}

// lookLimit bounds the check of a host group's name.
const lookLimit = 5 * time.Second

// requireArchive refuses a host group of which the storage has nothing. It leaves a failing storage to the command, which may wait for it.
func requireArchive(ctx context.Context, archive backup.Archive) error {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	dir := backupstore.Name(archive.Group)
	var owner struct{} // its record spares the listing of a large archive
	if err := backupstore.GetJSON(ctx, archive.Store, dir+"/owner.json", &owner); !errors.Is(err, backupstore.ErrNotFound) {
		return nil
	}
	if objects, err := archive.Store.List(ctx, dir); err != nil || len(objects) > 0 {
		return nil
	}
	return exit.Failedf(api.KeyMissing, "%s has nothing of a host group %q: `zeroctl backup list` shows what it holds", archive.Store, archive.Group)
}

// listStorage shows every archive of a storage.
func listStorage(ctx context.Context, a *app.App, archive backup.Archive) error {
	done := a.Printer.Progress("reading the manifests")
	defer done()
	groups, err := groupsIn(ctx, archive.Store)
	if err != nil {
		return err
	}
	all := inventory{Groups: []storedGroup{}}
	for _, archive.Group = range groups {
		g, err := sumUp(ctx, archive)
		if errors.Is(err, backupstore.ErrUnavailable) || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		} else if err != nil { // one archive must not hide the others
			g.Problems = append(g.Problems, err.Error())
		}
		all.Groups = append(all.Groups, g)
	}
	done()
	if len(all.Groups) == 0 {
		return exit.Failedf(api.KeyMissing, "%s holds no backups: --storage must be the agents' --backup-storage, without a host group's name", archive.Store)
	}
	return a.Printer.Answer(printer.Output{JSON: all, Text: all.text})
}

func sumUp(ctx context.Context, archive backup.Archive) (storedGroup, error) {
	g := storedGroup{Name: archive.Group, Ranges: []timeRange{}, Versions: []string{}, Keepers: []storedKeepers{}, Problems: []string{}}
	if err := g.addSnapshots(ctx, archive); err != nil {
		return g, err
	}
	s, err := restore.List(ctx, archive)
	if err != nil {
		return g, err
	}
	g.Backups, g.Stored, g.Problems = len(s.Backups), s.Stored, append(g.Problems, s.Problems...)
	for _, w := range s.Backups {
		g.Stored += w.Stored
		if !slices.Contains(g.Versions, w.Version) {
			g.Versions = append(g.Versions, w.Version)
		}
		if !w.Lost {
			g.ToGTID = w.ToGTID
		}
		switch last := len(g.Ranges) - 1; {
		case w.ToTime.IsZero():
		case last < 0 || w.FromTime.After(g.Ranges[last].To):
			g.Ranges = append(g.Ranges, timeRange{w.FromTime, w.ToTime})
		case w.ToTime.After(g.Ranges[last].To):
			g.Ranges[last].To = w.ToTime
		}
	}
	return g, nil
}

func (g *storedGroup) addSnapshots(ctx context.Context, archive backup.Archive) error {
	entries, err := snapshots.List(ctx, archive)
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(entries) {
		i := slices.IndexFunc(g.Keepers, func(k storedKeepers) bool { return k.ClusterID == e.ClusterID })
		if i < 0 {
			m, err := e.Manifest(ctx, archive)
			if history.Damaged(err) {
				g.Problems = append(g.Problems, err.Error())
				continue
			} else if err != nil {
				return err
			}
			i, g.Keepers = 0, slices.Insert(g.Keepers, 0, storedKeepers{ClusterID: e.ClusterID, Newest: e.Time, Cluster: m.Cluster, ConfigID: m.ConfigID})
		}
		g.Keepers[i].Snapshots++
		g.Keepers[i].Oldest = e.Time
	}
	return nil
}

func (all inventory) text(t *text.Writer) {
	var backups, keepers [][]any
	var problems []string
	for _, g := range all.Groups {
		ranges := g.Ranges
		if len(ranges) == 0 {
			ranges = []timeRange{{}}
		}
		for _, r := range ranges {
			backups = append(backups, []any{
				g.Name, strings.Join(g.Versions, " "), g.Backups, view.Size(uint64(g.Stored)), targetTime(r.From), targetTime(r.To), g.ToGTID,
			})
		}
		for _, k := range g.Keepers {
			keepers = append(keepers, []any{g.Name, k.ClusterID, k.Snapshots, targetTime(k.Oldest), targetTime(k.Newest), k.Cluster + " " + k.ConfigID})
		}
		if len(g.Keepers) == 0 {
			keepers = append(keepers, []any{g.Name, "", 0, "", "", ""})
		}
		for _, problem := range g.Problems {
			problems = append(problems, "problem", fmt.Sprintf("%s: %s", g.Name, problem))
		}
	}
	t.Table([]string{"GROUP", "SERVER VERSION", "BACKUPS", "STORED", "FROM TIME", "TO TIME", "LAST GTID"}, backups)
	t.Line("")
	t.Table([]string{"GROUP", "KEEPERS", "SNAPSHOTS", "OLDEST", "NEWEST", "CONFIGURATION"}, keepers)
	if len(problems) > 0 {
		t.Line("")
		t.Fields(problems...)
	}
}
