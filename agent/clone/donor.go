package clone

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/fullcopy"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

// DefaultRate is how many bytes a second a donor reads.
const DefaultRate = 100 << 20

const (
	maxCallers     = 16               // connections
	stuckLimit     = 10 * time.Second // for commits without a replica
	maxCopyThreads = 8
	warnEvery      = time.Minute // of refused callers
)

var (
	errNotEnrolled = errors.New("this agent has no identity")
	errCommitsWait = errors.New("its commits wait for an acknowledgement, and a backup waits for them: bring a replica back, or start the clone with --hold-writes")
)

// Donor gives the local server to one recipient at a time. It streams MariaDB, and watches over MySQL's own copy.
type Donor struct {
	Server *mysql.Server
	Login  mariabackup.Login
	Token  func() (string, error) // nil: no token opens the donor
	Rate   int64                  // bytes a second before compression; 0: DefaultRate
	Logger hclog.Logger
	// Trust lets agents of the fleet call without the token. Each of them needs Permit, which asks the keepers.
	Trust  *trust.Holder
	Permit func(ctx context.Context, id, recipient string) error
	// Outside keeps the token valid in a closed fleet, for a recipient outside it.
	Outside bool
	// Lend permits a backup until the returned context ends. The donor calls the returned function afterwards.
	Lend func(context.Context) (context.Context, func(), error)
	// Unfiltered refuses a server whose copy would be incomplete. It may be nil.
	Unfiltered func(context.Context) error
	// Scratch is where MySQL writes a copy for the other site; empty: beside its data directory.
	Scratch string

	permits sitePermits
	busy    atomic.Bool
	sent    atomic.Int64

	trials, refusals logLimiter
}

// Serve answers connections that begin with Prefix or FleetPrefix until ctx ends. It closes the listener.
// One Donor may serve several listeners.
func (d *Donor) Serve(ctx context.Context, listener net.Listener) error {
	defer listener.Close()
	defer context.AfterFunc(ctx, func() { listener.Close() })()
	config, err := anonymousTLS()
	if err != nil {
		return err
	}
	var callers sync.WaitGroup
	defer callers.Wait()
	slots := make(chan struct{}, maxCallers)
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		select {
		case slots <- struct{}{}:
			callers.Go(func() { d.answer(ctx, newBatchConn(conn), config); <-slots })
		default:
			conn.Close()
		}
	}
}

// caller is an agent that has connected to the donor.
type caller struct {
	trial    bool
	site     bool          // it is of the other site
	identity *api.Identity // nil: it has proved the token
	clone    string        // the id, with an identity
}

func (d *Donor) answer(ctx context.Context, raw *batchConn, anonymous *tls.Config) {
	defer raw.Close()
	log := d.log().With("recipient", raw.RemoteAddr().String())
	l, from, err := d.admit(ctx, raw, anonymous)
	if l != nil {
		defer l.close()
	}
	switch {
	case from.trial && err == nil:
		d.compareLogin(l)
		return
	case from.trial: // a recipient repeats its trial, and reports the failure itself
		d.trials.Do(func() { log.Warn("refused the rehearsal of a clone", "error", err) })
		return
	case errors.Is(err, errNotEnrolled): // the recipient goes on with the token
		return
	case err != nil:
		d.refusals.Do(func() { log.Warn("refused a request for a clone", "error", err) })
		return
	}
	if from.identity != nil {
		log = log.With("datasource", from.identity.Datasource, "id", from.clone)
		if err := d.Permit(ctx, from.clone, from.identity.Datasource); err != nil {
			d.refusals.Do(func() { log.Warn("refused a request for a clone", "error", err) })
			_ = l.send(kindFailure, []byte(err.Error())) // without the reason, the recipient reports a broken connection
			return
		}
	}
	log.Info("donating a clone")
	if err := d.donate(ctx, l, from); err != nil {
		log.Warn("the donation ended early", "error", err)
		_ = l.send(kindFailure, []byte(err.Error())) // as above
	}
}

// admit reads the prefix, and authenticates the caller in the way that the prefix names. The caller closes a link that is not nil.
func (d *Donor) admit(ctx context.Context, raw *batchConn, anonymous *tls.Config) (l *link, from caller, err error) {
	defer time.AfterFunc(greetLimit, func() { raw.Close() }).Stop()
	prefix := make([]byte, len(Prefix))
	if _, err := io.ReadFull(raw, prefix); err != nil {
		return nil, from, err
	}
	if string(prefix) == FleetPrefix {
		if _, enrolled := d.Trust.Identity(); !enrolled || d.Permit == nil {
			return nil, from, errNotEnrolled
		}
		conn := tls.Server(raw, d.Trust.ServerTLS())
		l = newLink(ctx, conn)
		from, err = l.identify(conn, d.Trust)
		return l, from, err
	}
	conn := tls.Server(raw, anonymous)
	l = newLink(ctx, conn)
	if string(prefix) == site.ClonePrefix {
		return l, caller{site: true}, d.permits.admit(l, conn)
	}
	if reason := d.tokenRefusal(); reason != nil {
		from.trial, err = l.turnAway(reason)
	} else {
		from.trial, err = l.admit(conn, d.Token)
	}
	return l, from, err
}

// logLimiter lets a log line pass once in warnEvery.
type logLimiter struct{ last atomic.Int64 }

// Do calls log, unless it did so lately.
func (s *logLimiter) Do(log func()) {
	if now, last := time.Now().Unix(), s.last.Load(); now-last > int64(warnEvery.Seconds()) && s.last.CompareAndSwap(last, now) {
		log()
	}
}

func (d *Donor) donate(ctx context.Context, l *link, to caller) error {
	// A cancelled clone's successor may arrive before the donor has noticed the end.
	for end := time.Now().Add(lockedLimit); !d.busy.CompareAndSwap(false, true); {
		if time.Now().After(end) || !wait.Sleep(ctx, poll) {
			return errors.New("it serves another clone")
		}
	}
	defer d.busy.Store(false)
	o, err := d.offer(ctx)
	if err != nil {
		return err
	}
	if o.Plugin != nil && to.site { // the digest of a password stays in its fleet
		o.Plugin.login = login{}
	}
	if err := l.sendJSON(kindOffer, o); err != nil {
		return err
	}
	_, able, err := l.receive(kindGo)
	if err != nil {
		return err
	}
	if o.Plugin != nil && to.site {
		return d.sendLocalCopy(ctx, l)
	}
	if o.Plugin != nil {
		if len(o.Plugin.Memory) > 0 && string(able) != namesMemory {
			return fmt.Errorf("a clone of MySQL has no rows of MEMORY tables (%s): upgrade the recipient's agent", omittedtables.List(omittedtables.Names(o.Plugin.Memory)))
		}
		return d.lendServer(ctx, l, to)
	}
	urgent := string(able) == goUrgent
	if o.linked != "" && !urgent && string(able) != adoptsLinks {
		return fmt.Errorf("the table of %s has a DATA DIRECTORY: upgrade the recipient's agent", o.linked)
	}
	sum, err := d.stream(ctx, l, to, urgent)
	if err != nil {
		return err
	}
	has, err := d.contents(ctx) // a filter may have been set during the copy
	if err != nil {
		return err
	}
	sum.State = has.Executed
	return l.sendJSON(kindEnd, sum)
}

// contents describes the server, unless the server is a filtered replica.
func (d *Donor) contents(ctx context.Context) (mysql.Contents, error) {
	has, err := d.Server.Contents(ctx)
	if err == nil && d.Unfiltered != nil {
		err = d.Unfiltered(ctx)
	}
	return has, err
}

func (d *Donor) offer(ctx context.Context) (offer, error) {
	has, err := d.contents(ctx)
	if err != nil {
		return offer{}, err
	}
	if has.Version.Flavor == mysql.MySQL {
		return d.offerPlugin(ctx, has)
	}
	files, err := survey(has.Layout)
	switch {
	case err != nil:
	case !has.LogBin:
		err = errNoBinlog
	default:
		err = also(has.Version.Supported(), mariabackup.Installed())
	}
	if err != nil {
		return offer{}, err
	}
	o := offer{Version: has.Version, Format: has.Format, Size: files.size, Hurries: true, linked: files.linked}
	settings, err := d.Server.DataSettings(ctx)
	for name, value := range settings.Options {
		if strings.HasPrefix(name, "innodb_") || strings.HasPrefix(name, "aria_") {
			o.Options = append(o.Options, "loose_"+name+"="+value)
		}
	}
	return o, err
}

func (d *Donor) stream(ctx context.Context, l *link, to caller, urgent bool) (summary, error) {
	ctx, release, err := d.Lend(ctx)
	if err != nil {
		return summary{}, err
	}
	defer release()
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	out := &sender{ctx: ctx, fail: fail, link: l, rate: cmp.Or(d.Rate, DefaultRate), total: &d.sent, urgent: urgent}
	helpers.Go(func() { fail(out.watch()) })
	helpers.Go(func() { fail(out.keepAlive()) })
	helpers.Go(func() { fail(d.watchCommits(ctx)) })
	if to.identity != nil {
		helpers.Go(func() { fail(d.awaitRevocation(ctx, *to.identity)) })
	}
	helpers.Go(func() { d.pace(ctx, out) })
	var at mariabackup.Position
	log := d.log()
	login := d.Login
	if urgent { // the server takes no writes
		login.CopyThreads = min(runtime.GOMAXPROCS(0), maxCopyThreads)
		log.Info("writes wait for this clone, so it is not throttled", "threads", login.CopyThreads)
	}
	err = out.send(func(w io.Writer) error {
		return fullcopy.Repeat(ctx, log, func() (traceless bool, err error) {
			at, err = fullcopy.Stream(ctx, d.Server, login, w, log)
			return out.sum.Bytes == 0, err // a recipient cannot take bytes back
		})
	})
	if err != nil {
		return summary{}, err
	}
	logged, err := d.Server.LoggedAt(ctx, at.File, at.Offset)
	out.sum.Logged = logged.String()
	return out.sum, err
}

// watchCommits fails if the server's commits wait for a replica. The backup would wait for those commits, and the only
// replica may be the recipient.
func (d *Donor) watchCommits(ctx context.Context) error {
	for moving := time.Now(); wait.Sleep(ctx, time.Second); {
		if stuck, err := d.Server.Unacknowledged(ctx); err != nil || !stuck { // mariadb-backup reports a server that fails
			moving = time.Now()
		} else if time.Since(moving) > stuckLimit {
			return errCommitsWait
		}
	}
	return nil
}
