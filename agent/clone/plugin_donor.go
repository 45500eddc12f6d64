package clone

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// On MySQL the servers copy the data themselves. The agents still hold a link for as long as the copy runs: the donor's
// agent checks its server before the recipient deletes anything, and ends the copy by a frame F.

// firstFreePatch is the first release of MySQL 8.0 that clones from another patch release.
const firstFreePatch = 37

// namesMemory is the body of kindGo from a recipient that reports the MEMORY tables whose rows it lacks.
const namesMemory = "memory"

// maxMemoryTables keeps an offer within a frame.
const maxMemoryTables = 500

// pluginOffer is an offer's part for MySQL.
type pluginOffer struct {
	Rate   int64                       `json:"rate"` // bytes a second
	Memory []omittedtables.MemoryTable `json:"memory,omitempty"`
	login
}

// login is a salted digest by which two agents compare their database accounts. A clone brings the donor's accounts, so a
// recipient's agent with another account would be locked out.
type login struct {
	Salt   string `json:"salt"`
	Digest string `json:"login"`
}

var errLogins = errors.New("the agents log in with different accounts, and a copy has the donor's: " +
	"give the agents of a MySQL group one user and password, or let a running `zeroctl secret rotate` finish")

func loginOf(server *mysql.Server) (l login, err error) {
	l.Salt = rand.Text()
	l.Digest, err = server.LoginDigest(l.Salt)
	return l, err
}

// matches returns errLogins unless the agent of server has this login.
func (l login) matches(server *mysql.Server) error {
	own, err := server.LoginDigest(l.Salt)
	if err == nil && subtle.ConstantTimeCompare([]byte(own), []byte(l.Digest)) == 0 {
		return errLogins
	}
	return err
}

// tryLogin has the donor compare the logins in a rehearsal. A caller without a permit thus learns no digest.
func (r *Recipient) tryLogin(l *link) error {
	own, err := loginOf(r.cfg.Server)
	if err == nil {
		err = l.sendJSON(kindLogin, own)
	}
	if err == nil {
		_, _, err = l.receive(kindProof)
	}
	return err
}

// compareLogin is the donor's side of tryLogin. The recipient reports every failure.
func (d *Donor) compareLogin(l *link) {
	defer time.AfterFunc(greetLimit, l.close).Stop()
	var theirs login
	if l.expectJSON(kindLogin, &theirs) != nil {
		return // a MariaDB recipient hangs up
	}
	if err := theirs.matches(d.Server); err != nil {
		_ = l.send(kindFailure, []byte(err.Error()))
		return
	}
	_ = l.send(kindProof, nil)
}

// offerPlugin refuses a MySQL server whose copy would be incomplete, could not replicate, or would never end.
func (d *Donor) offerPlugin(ctx context.Context, has mysql.Contents) (o offer, err error) {
	memory, err := memoryTables(has.DataDir)
	if err != nil {
		return o, err
	}
	if err := d.Server.PrepareDonor(ctx); err != nil {
		return o, err
	}
	if stuck, err := d.Server.Unacknowledged(ctx); err != nil || stuck {
		return o, cmp.Or(err, errCommitsWait)
	}
	files, err := survey(has.Layout)
	if err != nil {
		return o, err
	}
	p := &pluginOffer{Rate: cmp.Or(d.Rate, DefaultRate), Memory: memory[:min(len(memory), maxMemoryTables)]}
	p.login, err = loginOf(d.Server)
	return offer{Version: has.Version, Format: has.Format, Size: files.size, Plugin: p}, err
}

// onlyInnoDB refuses a data directory with tables of other engines, which the plugin copies without their rows (L12).
// It lets MEMORY tables pass, because every restart empties them too.
func onlyInnoDB(dataDir string) error {
	_, err := memoryTables(dataDir)
	return err
}

// memoryTables is onlyInnoDB, and returns the MEMORY tables.
func memoryTables(dataDir string) ([]omittedtables.MemoryTable, error) {
	others, memory, err := omittedtables.OtherEngines(dataDir)
	if err == nil && len(others) > 0 {
		err = fmt.Errorf("a clone of MySQL has no rows of %s: convert these tables to InnoDB", omittedtables.List(others))
	}
	return memory, err
}

// lendServer returns when the recipient hangs up, or with the reason why the copy must end.
func (d *Donor) lendServer(ctx context.Context, l *link, to caller) error {
	ctx, release, err := d.Lend(ctx)
	if err != nil {
		return err
	}
	defer release()
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	helpers.Go(func() { fail(d.watchCommits(ctx)) })
	helpers.Go(func() { fail(d.watchFilters(ctx)) })
	if to.identity != nil {
		helpers.Go(func() { fail(d.awaitRevocation(ctx, *to.identity)) })
	}
	for l.send(kindWait, nil) == nil {
		if !wait.Sleep(ctx, pluginPoll) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// watchFilters fails if the server gets a replication filter.
func (d *Donor) watchFilters(ctx context.Context) error {
	for wait.Sleep(ctx, time.Second) {
		if _, err := d.contents(ctx); errors.Is(err, mysql.ErrFiltered) { // the plugin reports a server that fails
			return err
		}
	}
	return nil
}

// borrowDonor gets the consent of the donor's agent to a clone, and returns the donor's offer. ctx bounds the
// handshake. The returned link stays open until life ends.
func (r *Recipient) borrowDonor(ctx, life context.Context, p plan) (_ *link, o offer, err error) {
	l, err := r.cfg.reach(life, p.peer, p.ID)
	if err != nil {
		return nil, o, fmt.Errorf("connect to the donor's agent at %s: %w", p.peer.Listen, err)
	}
	defer context.AfterFunc(ctx, l.close)()
	if err := l.expectJSON(kindOffer, &o); err != nil {
		return nil, o, err
	}
	if err := o.fits(p.layout); err != nil {
		return nil, o, err
	}
	if o.Plugin == nil {
		return nil, o, errors.New("the donor's agent cannot lend a MySQL server: upgrade it")
	}
	if err := o.Plugin.matches(r.cfg.Server); err != nil {
		return nil, o, err
	}
	if err := l.send(kindGo, []byte(namesMemory)); err != nil {
		return nil, o, err
	}
	_, _, err = l.receive(kindWait) // the donor has its agent's permit
	return l, o, err
}

// awaitWithdrawal returns why the link to the donor's agent has ended.
func awaitWithdrawal(l *link) (err error) {
	for err == nil {
		_, _, err = l.receive(kindWait)
	}
	return err
}

// patchesFit refuses two releases of MySQL 8.0 that the plugin does not clone between.
func patchesFit(donor, own mysql.Version) error {
	if own.Flavor == mysql.MySQL && !own.AtLeast(8, 1) && donor.Patch != own.Patch && min(donor.Patch, own.Patch) < firstFreePatch {
		return fmt.Errorf("the donor runs MySQL 8.0.%d and this server 8.0.%d: before 8.0.%d a clone needs one release", donor.Patch, own.Patch, firstFreePatch)
	}
	return nil
}
