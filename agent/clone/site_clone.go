package clone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/mysqld"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/internal/sqlcopy"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/site"
)

// fillByClone fetches a copy from an agent of the other site.
func (r *Recipient) fillByClone(ctx context.Context, s staging) (done filled, _ error) {
	has, err := r.cfg.Server.Contents(ctx)
	if err != nil {
		return done, err
	}
	o, sum, err := r.fetchFromSite(ctx, s, has.Layout)
	if err != nil {
		return done, err
	}
	s.progress(restore.Progress{Phase: "waiting until the source's primary shows all transactions of the copy"})
	if err := sqlcopy.AwaitShown(ctx, s.order.Source, sum.Logged); err != nil {
		return done, err
	}
	s.progress(restore.Progress{Phase: "preparing the copy"})
	if o.Plugin == nil {
		return s.prepareMariaDB(ctx, o, sum)
	}
	done.position = sum.Logged
	done.warn(omittedtables.Tables{Memory: omittedtables.Names(o.Plugin.Memory)}.Lacking())
	_, options, err := r.ownOptions(ctx, has.Layout)
	if err != nil {
		return done, err
	}
	err = os.WriteFile(filepath.Join(s.dir, restore.OptionFile), []byte(mariabackup.OptionGroup(options)), 0o640)
	return done, cmp.Or(err, s.keepKeys(sum.MasterKeys))
}

func (s *filled) warn(text string) {
	if text != "" {
		s.warnings = append(s.warnings, text)
	}
}

// fetchFromSite unpacks the donor's stream into the staging directory.
func (r *Recipient) fetchFromSite(ctx context.Context, s staging, own mysql.Layout) (o offer, _ summary, _ error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	donor := s.order.Donor
	l, err := r.cfg.greetAfter(ctx, site.ClonePrefix, donor.Listen, func() (string, error) { return donor.Token, nil }, kindProof)
	if err != nil {
		return o, summary{}, fmt.Errorf("connect to the other site's agent at %s: %w; open that port to this site, or repeat `zeroctl site follow %s` "+
			"with --copy backup or --copy dump", donor.Listen, err, s.order.HostGroup)
	}
	defer l.close()
	if err := l.expectJSON(kindOffer, &o); err != nil {
		return o, summary{}, err
	}
	if err := o.fits(own); err != nil {
		return o, summary{}, fmt.Errorf("%w, or use --copy dump", err)
	}
	if err := s.hasRoom(o.Size + o.Size/10); err != nil {
		return o, summary{}, err
	}
	if err := l.send(kindGo, []byte(adoptsLinks)); err != nil {
		return o, summary{}, err
	}
	s.progress(restore.Progress{Phase: "waiting for the first data of " + donor.Address})
	report := s.meter("cloning "+donor.Address, o.Size)
	in := &receiver{link: l, progress: func(n int64) {
		if err := report(n); err != nil {
			stop(err)
		}
	}}
	unpack := mariabackup.Extract
	if o.Plugin != nil {
		unpack = mysqld.Unpack
	}
	if err := unpack(ctx, in, s.dir); err != nil {
		return o, summary{}, cmp.Or(context.Cause(ctx), err)
	}
	rest, err := io.Copy(io.Discard, in) // up to the checksum
	if err == nil && rest > 0 {
		err = fmt.Errorf("%w: %d bytes follow its last file", errDamaged, rest)
	}
	return o, in.sum, err
}

func (s staging) prepareMariaDB(ctx context.Context, o offer, sum summary) (done filled, _ error) {
	ctx, cancel := progress.Watch(ctx, prepareLimit)
	defer cancel()
	at, err := mariabackup.ReadPosition(s.dir)
	if err != nil {
		return done, err
	}
	logged, badLogged := gtid.Parse(sum.Logged)
	current, badCurrent := gtid.Parse(at.GTID)
	if err := cmp.Or(badLogged, badCurrent); err != nil {
		return done, fmt.Errorf("the position of the copy: %w", err)
	}
	done.position, done.state = logged.Union(current).String(), sum.State
	if err := mariabackup.Prepare(ctx, s.dir); err != nil {
		return done, err
	}
	tables, err := omittedtables.Find(s.dir)
	done.warn(tables.Lacking())
	return done, cmp.Or(err, mariabackup.Configure(s.dir, o.Options))
}

// keepKeys stores the master keys of an encrypted copy of MySQL.
func (s staging) keepKeys(text string) error {
	if text == "" {
		return nil
	}
	if s.keyring == "" {
		return errors.New("the source encrypts its data, and this server has no keyring: give this site's servers component_keyring_file")
	}
	keys, err := atrest.ParseKeyring([]byte(text))
	if err != nil {
		return err
	}
	return keys.AddTo(s.keyring, -1, -1)
}

// hasRoom fails if so many more bytes would cut into the reserve.
func (s staging) hasRoom(bytes int64) error {
	disk, err := durable.VolumeOf(s.dir)
	if err != nil || disk.Free >= bytes+s.reserve {
		return err
	}
	return fmt.Errorf("%w: %s has %d MiB free, and the copy needs %d MiB more and must leave %d MiB: enlarge the volume",
		unix.ENOSPC, s.dir, disk.Free>>20, bytes>>20, s.reserve>>20)
}

// meter returns a function that reports the bytes so far, and fails when the volume is nearly full. total is an estimate.
func (s staging) meter(phase string, total int64) func(done int64) error {
	var began, last time.Time
	return func(done int64) error {
		if time.Since(last) < poll {
			return nil
		}
		last = time.Now()
		began = cmp.Or(began, last)
		p := restore.Progress{Phase: phase, Done: done, Total: max(done, total)}
		p.Left = time.Duration(float64(last.Sub(began)) * float64(p.Total-done) / float64(max(done, maxBlock)))
		s.progress(p)
		return s.hasRoom(0)
	}
}
