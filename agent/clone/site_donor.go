package clone

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/internal/fullcopy"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	permitLife = 5 * time.Minute
	maxPermits = 8 // a new leader asks again, while the recipient may have the earlier token
)

var errNoPermit = errors.New("it has no such permit: the permit is spent or has expired, or the address leads to another agent")

// sitePermits are the unspent tokens for the other site.
type sitePermits struct {
	mu   sync.Mutex
	open []sitePermit
}

type sitePermit struct {
	token string
	until time.Time
}

// PermitSite returns a token with which an agent of the other site can begin one clone within five minutes.
func (d *Donor) PermitSite() string {
	p, token := &d.permits, rand.Text()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open = append(p.open[max(0, len(p.open)+1-maxPermits):], sitePermit{token, time.Now().Add(permitLife)})
	return token
}

// admit is the donor's side of a greeting from the other site.
func (p *sitePermits) admit(l *link, conn *tls.Conn) error {
	_, proof, err := l.receive(kindProof)
	if err != nil {
		return err
	}
	answer, err := p.spend(conn, proof)
	if err != nil {
		return also(err, l.send(kindFailure, []byte(err.Error())))
	}
	return l.send(kindProof, answer)
}

// spend removes the permit that the recipient has proved, and returns the donor's proof.
func (p *sitePermits) spend(conn *tls.Conn, proof []byte) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, permit := range p.open {
		theirs, mine, err := proofs(conn, func() (string, error) { return permit.token, nil })
		if err != nil {
			return nil, err
		}
		if hmac.Equal(proof, theirs) && time.Now().Before(permit.until) {
			p.open = slices.Delete(p.open, i, i+1)
			return mine, nil
		}
	}
	return nil, errNoPermit
}

// localCopy returns the place of a MySQL server's copy for the other site.
func (d *Donor) localCopy(dataDir string) (local *fullcopy.Local, err error) {
	local = &fullcopy.Local{Login: d.Login, Seals: true} // only the link carries the master keys
	if d.Scratch != "" {
		local.Dir, err = filepath.Abs(filepath.Join(d.Scratch, "zero-backup-"+store.Name(d.Server.Address())+"-site"))
		return local, err
	}
	dataDir, err = filepath.EvalSymlinks(dataDir)
	local.Dir = dataDir + ".site.zero-backup" // AppArmor's rules know this ending
	return local, err
}

// RemoveLeftover waits for the server, and deletes the copy for the other site that a killed agent has left.
func (d *Donor) RemoveLeftover(ctx context.Context) {
	for wait.Sleep(ctx, undoPause) {
		has, err := d.Server.Contents(ctx)
		if err != nil { // the heartbeats report the server
			continue
		}
		local, err := d.localCopy(has.DataDir)
		if err != nil || !exists(local.Dir) || !d.busy.CompareAndSwap(false, true) { // a running donation removes it itself
			return
		}
		if err := local.Abandon(ctx); err != nil {
			d.log().Warn("cannot remove an interrupted copy for the other site", "directory", local.Dir, "error", err)
		}
		d.busy.Store(false)
		return
	}
}

func (d *Donor) log() hclog.Logger { return cmp.Or(d.Logger, hclog.NewNullLogger()) }

// sendLocalCopy has a MySQL server clone itself to this host's disk, and streams those files.
func (d *Donor) sendLocalCopy(ctx context.Context, l *link) error {
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	out := &sender{ctx: ctx, fail: fail, link: l, rate: cmp.Or(d.Rate, DefaultRate), total: &d.sent}
	helpers.Go(func() { fail(out.keepAlive()) })
	has, err := d.contents(ctx)
	if err != nil {
		return err
	}
	settings, err := d.Server.DataSettings(ctx)
	if err != nil {
		return err
	}
	local, err := d.localCopy(has.DataDir)
	if err != nil {
		return err
	}
	defer func() {
		if err := local.Remove(); err != nil {
			d.log().Warn("cannot remove the copy for the other site", "directory", local.Dir, "error", err)
		}
	}()
	if err := d.cloneLocal(ctx, local, has.Layout); err != nil {
		return err
	}
	set, err := local.Recover(ctx, settings.Options)
	if err != nil {
		return err
	}
	helpers.Go(func() { d.pace(ctx, out) })
	if err := out.send(func(w io.Writer) error { return local.Pack(ctx, w) }); err != nil {
		return err
	}
	out.sum.Logged = set.String()
	if local.MasterKeys != nil {
		out.sum.MasterKeys = string(local.MasterKeys.Text())
	}
	return l.sendJSON(kindEnd, out.sum)
}

// cloneLocal is the only step that uses the server, and so the only one that gives way to a switch.
func (d *Donor) cloneLocal(ctx context.Context, local *fullcopy.Local, layout mysql.Layout) error {
	ctx, release, err := d.Lend(ctx)
	if err != nil {
		return err
	}
	defer release()
	if local.Keys, err = mysql.KeyFinder(ctx, d.Server)(); err != nil {
		return err
	}
	if exists(local.Dir) {
		if err := local.Abandon(ctx); err != nil {
			return err
		}
	}
	if err := local.Prepare(ctx, layout, fmt.Sprintf("%d.%d", layout.Version.Major, layout.Version.Minor)); err != nil {
		return err
	}
	if err := fullcopy.Around(ctx, d.Server, d.log(), func() error { return local.Clone(ctx, func(int64) {}) }); err != nil {
		return err
	}
	_, err = d.contents(ctx) // a filter may have been set during the copy
	return err
}
