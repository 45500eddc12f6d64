package clone

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// InspectDonor tells whether the server could donate a clone after a rewind. It changes nothing. It judges the restored data
// once there is some, and never the data that the rewind gives up. backup is nil unless mariadb-backup has its own account.
func (w *Rewinder) InspectDonor(ctx context.Context, backup *mariabackup.Login) (found api.CloneInspection, err error) {
	server := w.clones.cfg.Server
	has, err := server.Contents(ctx)
	if err != nil {
		return found, err
	}
	if dir := w.journal().restoredDir(); dir != "" {
		files, err := survey(mysql.Layout{DataDir: dir})
		if err != nil {
			return found, err
		}
		found.Bytes = files.size
		if has.Version.Flavor == mysql.MySQL {
			if err := onlyInnoDB(dir); err != nil {
				return api.CloneInspection{Obstacle: err.Error(), InData: true}, nil
			}
		}
	}
	if err := canDonate(ctx, server, has, backup); err != nil {
		found.Obstacle = err.Error()
	}
	found.Offer, err = json.Marshal(offer{Version: has.Version, Format: has.Format})
	return found, err
}

// restoredDir returns where a running rewind has its complete restored data, or "".
func (j rewind) restoredDir() string {
	switch {
	case !j.runs() || j.Undo != "":
	case j.Stage == stageRestored, j.Stage == stageArchived:
		return j.Places[0].work(dirNew)
	case j.Stage == stageSwapped:
		return j.Places[0].Dir
	}
	return ""
}

func canDonate(ctx context.Context, server *mysql.Server, has mysql.Contents, backup *mariabackup.Login) error {
	switch {
	case has.Version.Flavor == mysql.MySQL:
		return server.CanClone(ctx)
	case !has.LogBin:
		return errNoBinlog
	}
	if err := mariabackup.Installed(); err != nil || backup == nil {
		return err
	}
	return usable(server.TryBackup(ctx, backup.User, backup.Password))
}

// usable returns nil if a test login worked and the account has all privileges, and otherwise says what is wrong.
func usable(access mysql.Access, err error) error {
	switch {
	case err != nil:
		return fmt.Errorf("the account %s cannot log in: %s", access.User, mysql.Plain(err))
	case !access.Complete():
		return fmt.Errorf("the account %s lacks %s", access.User, strings.Join(slices.Concat(access.Lacks, access.Unreadable), ", "))
	}
	return nil
}

// Inspect tells whether the server could receive a clone, and replicate from its donor afterwards. It changes nothing.
func (r *Recipient) Inspect(ctx context.Context, order api.RecipientInspectRequest) (found api.CloneInspection, _ error) {
	err := r.canReceive(ctx, order)
	if err == nil {
		err = r.canReach(ctx, order.Donor)
	}
	if err != nil {
		found.Obstacle = err.Error()
	}
	return found, ctx.Err()
}

func (r *Recipient) canReceive(ctx context.Context, order api.RecipientInspectRequest) error {
	layout, err := r.replaceable(ctx, true)
	if err != nil {
		return err
	}
	if len(order.Offer) > 0 {
		var o offer
		if err := json.Unmarshal(order.Offer, &o); err != nil {
			return fmt.Errorf("read the donor's description: %w", err)
		}
		if err := o.fits(layout); err != nil {
			return err
		}
	}
	commands := Readiness{StartCommand: r.cfg.StartCommand, StopCommand: r.cfg.StopCommand}
	own, err := survey(layout)
	if err := cmp.Or(err, commands.commandsRun(ctx)); err != nil {
		return err
	}
	if err := unix.Access(layout.DataDir, unix.W_OK); err != nil {
		return fmt.Errorf("the agent cannot write to %s: %w", layout.DataDir, err)
	}
	size := cmp.Or(order.Bytes, own.size)
	if layout.Version.Flavor == mysql.MySQL { // the plugin deletes the old data first
		return cmp.Or(r.cfg.Server.CanClone(ctx), roomFor(layout.DataDir, size-own.size))
	}
	ps, err := placesOf(layout, r.cfg.StateDir)
	if err := cmp.Or(mariabackup.Installed(), err); err != nil {
		return err
	}
	m, err := r.measure(layout, ps, size)
	return cmp.Or(err, m.short())
}

func (r *Recipient) canReach(ctx context.Context, donor api.Peer) error {
	if err := r.TryMember(ctx, donor); err != nil {
		return fmt.Errorf("connect to the donor's agent at %s: %w", donor.Listen, err)
	}
	source, err := convert.Source(api.Datasource{Address: donor.Address})
	if err == nil {
		err = usable(r.cfg.Server.TrySource(ctx, source))
	}
	if err != nil {
		return fmt.Errorf("replication from %s would not start: %w", donor.Address, err)
	}
	return nil
}

var errNoBinlog = errors.New("log_bin is off, so a copy would have no position")
