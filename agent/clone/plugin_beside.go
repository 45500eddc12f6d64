package clone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// roomBeside is makeRoom for MySQL. Without an order to make room, the plugin deletes the old data as it does by default.
func (c *pluginClone) roomBeside(ctx context.Context, p plan, size int64) (_ *room, err error) {
	if !c.mayMakeRoom(p) {
		return nil, nil
	}
	known := p.layout
	if swappable(known) != nil { // the plugin needs no swap, so only the measurement leaves those directories out
		known.Scattered = nil
	}
	if p.places, err = placesOf(known, c.cfg.StateDir); err != nil {
		return nil, err
	}
	if size, err = sizeOr(size, p.layout); err != nil {
		return nil, err
	}
	return c.makeRoom(ctx, p, size)
}

// sizeOr returns a donor's size, or that of the server's own data if the donor gave none.
func sizeOr(size int64, own mysql.Layout) (int64, error) {
	if size != 0 {
		return size, nil
	}
	files, err := survey(own)
	return files.size, err
}

// beside has MySQL write the copy into a work directory, and swaps that in as on MariaDB. An obstacle means that this is
// not possible here, and that nothing has changed. size is the donor's; 0: unknown.
func (c *pluginClone) beside(ctx context.Context, p plan, donor mysql.CloneDonor, size int64) (obstacle, err error) {
	if _, err := findKeyring(ctx, c.cfg.Server, &p.layout); err != nil {
		return nil, err
	}
	if p.places, obstacle = c.placesBeside(p, size); obstacle != nil {
		return obstacle, nil
	}
	if err := c.journal.write(func(rec *record) { rec.Places = p.places }); err != nil {
		return nil, err
	}
	s := &staged{plan: p, Recipient: c.Recipient, dir: p.places[0].work(dirNew)}
	donor.Into = filepath.Join(s.dir, "copy.new") // no database has a dot in its directory's name
	err = c.walk(ctx,
		step{PhaseCopy, func(ctx context.Context) error { return c.copyInto(ctx, p.places, donor) }},
		step{PhasePrepare, func(context.Context) error { c.hangUp(); return s.unpack(donor.Into) }},
		step{PhaseStop, s.recheck})
	if errors.Is(err, mysql.ErrCloneDirectory) {
		return err, p.places.discard()
	}
	if err != nil {
		return nil, err
	}
	(*database.Server)(c.cfg.Server).Shared().IgnoreSource(true)
	defer (*database.Server)(c.cfg.Server).Shared().IgnoreSource(false)
	return nil, s.swapIn(ctx)
}

// placesBeside chooses the directories for the copy, or says why there are none.
func (r *Recipient) placesBeside(p plan, size int64) (places, error) {
	ps, err := placesOf(p.layout, r.cfg.StateDir)
	switch {
	case err != nil:
		return nil, err
	case p.External:
		return nil, errors.New("the donor is external")
	case r.cfg.StartCommand == "":
		return nil, errors.New("the agent has no --clone-start-command")
	case len(r.journal.read().Kept) >= maxKept:
		return nil, fmt.Errorf("earlier clones left %d directories", maxKept)
	case strings.HasPrefix(ps[0].Work, ps[0].Dir+"/"):
		return nil, fmt.Errorf("MySQL writes no copy inside %s, and its volume has no writable place outside", ps[0].Dir)
	}
	if size, err = sizeOr(size, p.layout); err != nil {
		return nil, err
	}
	m, err := r.measure(p.layout, ps, size)
	return ps, cmp.Or(err, m.short())
}

// copyInto runs the statement to its end. It interrupts the copy when ctx ends, or when the donor's agent withdraws.
func (c *pluginClone) copyInto(ctx context.Context, ps places, donor mysql.CloneDonor) (cause error) {
	if err := ps.create(); err != nil {
		return err
	}
	// The server's user must reach the directory, whatever the agent's umask.
	if err := errors.Join(ps.own(), os.Chmod(filepath.Dir(ps[0].Work), 0o755), os.Chmod(ps[0].Work, 0o711)); err != nil {
		return err
	}
	lasting, abandon := context.WithCancel(context.WithoutCancel(ctx)) // closing the connection would not end the statement
	defer abandon()
	statement := make(chan error, 1)
	go func() { statement <- c.cfg.Server.CloneFrom(lasting, donor) }()
	for wanted := time.Now(); ; {
		select {
		case err := <-statement:
			return cmp.Or(cause, err, os.Chmod(ps[0].Work, 0o700))
		case cause = <-c.withdrawn:
		case <-time.After(pluginPoll):
		}
		if cause = cmp.Or(cause, context.Cause(ctx)); cause == nil {
			wanted = time.Now()
		} else if time.Since(wanted) > settleLimit {
			abandon()
		}
		s, err := c.cfg.Server.PluginStatus(lasting)
		if err == nil && s.State == "In Progress" {
			c.progress(s.Bytes, s.Total)
			cause = cmp.Or(cause, c.keepReserve(ps[0].Dir, s.Bytes))
			if cause != nil {
				err = c.cfg.Server.KillClone(lasting, s)
			}
		}
		if err != nil {
			c.warnings.Do(func() { c.cfg.Logger.Warn("the clone goes on", "error", err) })
		}
	}
}

// unpack checks the finished copy, and moves its entries to where the swap takes them from.
func (s *staged) unpack(copied string) error {
	if info, err := os.Lstat(copied); err != nil || !info.IsDir() { // the server's user could have left a link
		return cmp.Or(err, fmt.Errorf("%s is no directory", copied))
	}
	entries, err := os.ReadDir(copied)
	for _, e := range entries {
		err = cmp.Or(err, os.Rename(filepath.Join(copied, e.Name()), filepath.Join(s.dir, e.Name())))
	}
	if err := cmp.Or(err, os.Remove(copied), onlyInnoDB(s.dir), omittedtables.Mark(s.dir, s.journal.read().Memory), s.places.clash()); err != nil {
		return err
	}
	return s.places.spread()
}

// endOrphanedCopy interrupts the copy that MySQL goes on writing after its agent was killed.
func (r *Recipient) endOrphanedCopy() error {
	if was := r.journal.read(); was.Layout.Version.Flavor != mysql.MySQL || len(was.Places) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.life, settleLimit)
	defer cancel()
	for {
		s, err := r.cfg.Server.PluginStatus(ctx)
		if err != nil || s.State != "In Progress" {
			return err
		}
		if err := r.cfg.Server.KillClone(ctx, s); err != nil || !wait.Sleep(ctx, pluginPoll) {
			return cmp.Or(err, ctx.Err())
		}
	}
}
