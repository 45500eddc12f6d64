package clone

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/backup/owner"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
)

// Copy is Restore for a rewind whose data comes from a standby's source. body is the keepers' order. No Archive follows.
func (w *Rewinder) Copy(_ context.Context, body json.RawMessage) error {
	var order site.CopyOrder
	if err := json.Unmarshal(body, &order); err != nil {
		return api.Errorf(api.BadRequest, "the order for a copy: %v", err)
	}
	fill := fillers[order.By]
	if order.By == site.ByBackup && w.cfg.Repository != nil {
		fill = w.fillByBackup
	}
	if fill == nil {
		return api.Errorf(api.BadRequest, "this agent makes no copy by %.32q", order.By)
	}
	return w.begin(rewind{ID: order.ID, Group: order.HostGroup, Copy: order.By}, func(ctx context.Context, j rewind) error {
		return w.copyBeside(ctx, j, order, fill)
	})
}

// copyBeside builds the copy while the server runs on its old data.
func (w *Rewinder) copyBeside(ctx context.Context, j rewind, order site.CopyOrder, fill filler) error {
	s, err := w.survey(ctx, j)
	if err != nil {
		return err
	}
	reserve, err := s.reserve()
	if err != nil {
		return err
	}
	if err := w.makePlaces(j, s); err != nil {
		return err
	}
	dir := s.places[0].work(dirNew)
	w.cfg.Logger.Info("copying the source", "copy", j.ID, "by", order.By, "directory", dir)
	got, err := fill(w.clones, ctx, staging{
		order: order, dir: dir, reserve: reserve, keyring: s.keyring.waitingFile(), progress: func(p restore.Progress) { w.progress(j, p) },
	})
	if err != nil {
		return fmt.Errorf("copy the source by %s: %w", order.By, err)
	}
	position, err := gtid.Parse(got.position)
	if err != nil {
		return fmt.Errorf("the copy's position: %w", err)
	}
	faultpoint.Reach("rewind/restore")
	w.progress(j, restore.Progress{Phase: "giving the copy this fleet's accounts"})
	notes, err := s.prepare(ctx, w.flavor(j))
	if err != nil {
		return err
	}
	return w.write(func(j *rewind) {
		j.Stage, j.Position, j.SourceState, j.Notes = stageRestored, position.String(), got.state, slices.Concat(got.warnings, notes)
	})
}

// fillByBackup restores the other site's archive to its end.
func (w *Rewinder) fillByBackup(r *Recipient, ctx context.Context, s staging) (filled, error) {
	a, err := w.cfg.Repository(s.order.Backup)
	if err != nil {
		return filled{}, fmt.Errorf("open the other site's repository: %w", err)
	}
	defer a.Store.Close()
	a.Group = s.order.HostGroup
	if err := reachable(ctx, a); err != nil {
		return filled{}, err
	}
	switch cluster, err := owner.Of(ctx, a); {
	case err != nil:
		return filled{}, err
	case cluster != s.order.Owner: // one path can name a volume at each site
		return filled{}, fmt.Errorf("on this host, %s does not hold the other site's backups of %s: name their repository, or copy by clone or dump", a.Store, a.Group)
	}
	request := restore.Request{Archive: a, ReadOnly: true, Reserve: s.reserve, Keyring: s.keyring, Progress: s.progress}
	request.CheckFlavor = func(_ context.Context, mySQL bool) error {
		if own := r.cfg.Server.Flavor(); mySQL != (own == mysql.MySQL) {
			return fmt.Errorf("the backups in %s are not of the flavour %s", a.Store, own)
		}
		return nil
	}
	report, err := request.Restore(ctx, s.dir, -1, -1)
	return filled{position: report.Position, warnings: report.Warnings}, err
}

// sourceCopy continues the source's history on either flavour, and adds no GTID to it (R49).
type sourceCopy struct{ server *mysql.Server }

// prepare disables the events as replication does, so that a promotion enables them.
func (f sourceCopy) prepare(ctx context.Context, s setting) ([]string, error) {
	if s.version == "" {
		return mariaDBRewind(f).prepare(ctx, s)
	}
	status := "DISABLE ON REPLICA"
	if s.version == "8.0" || s.version == "8.1" {
		status = "DISABLE ON SLAVE"
	}
	return nil, s.visitMySQL(ctx, func(ctx context.Context, conn *sql.Conn) error {
		events, err := child.Query(ctx, conn, listEvents)
		if err != nil {
			return err
		}
		for _, e := range events {
			if e["status"] != "ENABLED" {
				continue
			}
			if err := alterEvent(ctx, conn, e, status); err != nil {
				return err
			}
		}
		return nil
	})
}

func (f sourceCopy) check(ctx context.Context, j rewind) error {
	if err := f.server.ContinueAt(ctx, j.Position, cmp.Or(j.SourceState, j.Position)); err != nil {
		return err
	}
	return checkPosition(ctx, f.server, j.Position, gtid.Set{})
}

func (sourceCopy) begin(_ context.Context, j rewind) (string, []string, error) {
	return j.Position, nil, nil
}
