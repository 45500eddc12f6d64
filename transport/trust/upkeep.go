package trust

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// ExpiryNotice is how long before a certificate's expiry the alarms begin at most.
const ExpiryNotice = 30 * 24 * time.Hour

const (
	confirmEvery = time.Minute      // a new leader, or a restored one, learns the key and the problems
	reportEvery  = 10 * time.Second // the same with an own PKI, whose dates the leader keeps in memory
	reloadEvery  = time.Second
	warnEvery    = 24 * time.Hour
	askTimeout   = 10 * time.Second
	maxExchanges = 4 // in a row; each confirms what the one before it has brought
	// settle lets the handshakes that have shown the old key end before the peers learn to refuse it.
	settle = time.Second
)

// Renewer sends TrustRenew to the leader.
type Renewer func(context.Context, api.RenewRequest) (api.RenewAnswer, error)

// localError is a failure of this program's own files.
type localError struct{ error }

func (e localError) Unwrap() error { return e.error }

// Renew has the key of an identity file certified again, with a new date and by the newest CA.
// It calls save with the file's new content, and only then confirms the certificate to the keepers.
func (h *Holder) Renew(ctx context.Context, ask Renewer, save func(file []byte) error) error {
	return h.renew(ctx, ask, save, true)
}

// RenewIfDue is Renew if half of the certificate's lifetime is over at now, or the CA is being replaced. Otherwise it does not call save.
func (h *Holder) RenewIfDue(ctx context.Context, now time.Time, ask Renewer, save func(file []byte) error) error {
	ends := h.Expires()
	// Only a new certificate comes with the roster, and so tells that the old CA has retired.
	return h.renew(ctx, ask, save, !ends.IsZero() && ends.Sub(now) < Lifetime/2 || len(h.now().trusted) > 1)
}

func (h *Holder) renew(ctx context.Context, ask Renewer, save func(file []byte) error, extend bool) error {
	for i := range maxExchanges {
		if installed, err := h.exchange(ctx, ask, api.RenewRequest{Extend: extend && i == 0}); err != nil || !installed {
			return err
		}
		if err := save(h.File()); err != nil {
			return err
		}
	}
	return api.Errorf(api.NotReady, "the CAs keep changing: try again")
}

// exchange sends one request, and installs the certificates of its answer.
func (h *Holder) exchange(ctx context.Context, ask Renewer, r api.RenewRequest) (installed bool, err error) {
	s := h.now()
	if s.key == nil {
		return false, errNoHolder
	}
	if err := s.prove(&r); err != nil {
		return false, localError{err}
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answer, err := ask(ctx, r)
	if err != nil {
		return false, err
	}
	for _, der := range answer.Certificates {
		if err := h.Install(der, answer.Roster); err != nil {
			return false, localError{fmt.Errorf("the new certificate was not stored: %w", err)}
		}
	}
	return len(answer.Certificates) > 0, nil
}

// Maintain keeps a daemon's identity current until ctx ends. It replaces the key when the roster says so, gets a new CA's certificate,
// and reads an own PKI's files again. A failure leaves the identity as it was, and is tried again.
func (h *Holder) Maintain(ctx context.Context, ask Renewer, log hclog.Logger) {
	if h == nil {
		return
	}
	if h.External() {
		var watching sync.WaitGroup
		defer watching.Wait()
		watching.Go(func() { h.watchFiles(ctx, log) })
	}
	u := upkeep{h: h, ask: ask, log: log}
	pauses := wait.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}
	for ctx.Err() == nil {
		err := u.round(ctx)
		if ctx.Err() != nil {
			return
		}
		u.tell(err)
		pause := confirmEvery
		if h.External() {
			pause = reportEvery
		}
		if err != nil || u.fault != "" || u.behind(h.now()) {
			pause = pauses.Next()
		} else {
			pauses.Reset()
		}
		u.rest(ctx, wait.Jitter(pause))
	}
}

// upkeep is the state of Maintain.
type upkeep struct {
	h   *Holder
	ask Renewer
	log hclog.Logger

	seen      *state              // when the last round began its last request
	confirmed []*x509.Certificate // the chain that the leader has taken note of
	problem   string              // of the last round
	logged    string
	fault     string // of the directory, as logged last
}

// inspect returns what is wrong with the directory, and logs each fault once.
func (u *upkeep) inspect() (fault string) {
	if err := u.h.inspect(); err != nil {
		if fault = err.Error(); fault != u.fault {
			u.log.Error("the files of this program's identity are not in order; the links work until a restart", "error", err)
		}
	}
	u.fault = fault
	return fault
}

// due reports whether the roster asks for a new key now.
func (s *state) due() bool {
	current := s.roster.Keys[api.KeyIndex(s.own.identity.Key)]
	return current.Due && current.Generation == s.own.generation && len(s.trusted) == 1
}

// behind reports whether there is something to ask for or to confirm.
func (u *upkeep) behind(s *state) bool {
	if s.key == nil {
		return false
	}
	return !slices.Equal(s.chain, u.confirmed) || u.h.rotating(s)
}

// rotating reports whether a new key or a new CA's certificate is needed.
func (h *Holder) rotating(s *state) bool {
	return s.key != nil && !h.External() && (s.due() || !signedBy(s.chain, s.trusted[len(s.trusted)-1]))
}

// round asks until the leader has nothing more to give.
func (u *upkeep) round(ctx context.Context) error {
	for range maxExchanges {
		s := u.h.now()
		u.seen = s
		if s.key == nil {
			return nil
		}
		request := api.RenewRequest{Problem: cmp.Or(u.problem, u.inspect())}
		if err := u.h.Damage(); err != nil {
			request.Problem = err.Error()
		}
		var unmade error
		if s.due() && !u.h.External() {
			if request.Request, unmade = u.h.Request(); unmade != nil {
				unmade = localError{fmt.Errorf("the new key was not stored: %w", unmade)}
				request.Problem = unmade.Error()
			}
		}
		installed, err := u.h.exchange(ctx, u.ask, request)
		if err = errors.Join(unmade, err); err != nil {
			return err
		}
		u.problem = ""
		if !installed {
			u.confirmed = s.chain
			return nil
		}
		if len(request.Request) == 0 {
			u.log.Info("a further CA has certified this program's key")
			continue
		}
		u.log.Info("this program has replaced its key", "generation", u.h.now().own.generation)
		if !wait.Sleep(ctx, settle) {
			return ctx.Err()
		}
	}
	return nil
}

// tell remembers a local failure for the leader, and logs each failure of a rotation once.
func (u *upkeep) tell(err error) {
	if local, ok := errors.AsType[localError](err); ok {
		u.problem = local.Error()
	}
	switch {
	case err == nil:
		u.logged = ""
	case !u.h.rotating(u.h.now()):
		u.log.Debug("the leader has not confirmed this program's key", "error", err)
	case err.Error() != u.logged:
		u.logged = err.Error()
		u.log.Warn("the key or its certificate was not replaced; the old one keeps working, and the rotation is tried again", "error", err)
	}
}

// rest returns after the pause, or at a change that brings work.
func (u *upkeep) rest(ctx context.Context, pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for seen := u.seen; ; {
		select {
		case <-seen.changed:
			if seen = u.h.now(); u.behind(seen) {
				return
			}
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// watchFiles reloads an own PKI's files, and warns of their expiry once a day.
func (h *Holder) watchFiles(ctx context.Context, log hclog.Logger) {
	var logged string
	var warned time.Time
	dates := h.now().dates()
	for ok := true; ok; ok = wait.Tick(ctx, reloadEvery) {
		changed, err := h.Reload()
		switch {
		case err == nil:
			logged = ""
		case err.Error() != logged:
			logged = err.Error()
			log.Error("the identity's files have changed and cannot be used; the former identity stays", "error", err)
		}
		if changed {
			dates, warned = h.now().dates(), time.Time{}
			log.Info("the identity's files were read again", "valid-until", dates.ends.UTC().Format(time.RFC3339))
		}
		if dates.alarm.Due(time.Now()) && time.Since(warned) > warnEvery {
			warned = time.Now()
			log.Warn("the identity's certificate expires soon or has expired; replace the file, without a restart",
				"file", h.external.Certificate, "valid-until", dates.alarm.Expires.UTC().Format(time.RFC3339), "strict", h.external.StrictExpiry)
		}
	}
}
