package link

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// syncTimeout bounds one TrustSync, which the leader holds for a few seconds.
	syncTimeout = 20 * time.Second
	// syncRetry is the longest pause after a TrustSync that failed.
	syncRetry = 2 * time.Second
	// admissionLook is the pause between two calls of Caller.Admitted.
	admissionLook = 50 * time.Millisecond
)

// KeepTrust starts a daemon's upkeep of its identity: it enrols when the join file allows, follows the roster, and rotates the key.
// The returned function stops the upkeep and waits for it. Links move to TLS by themselves.
func (n Network) KeepTrust(ctx context.Context, c Caller) (stop func(), err error) {
	return n.upkeep(ctx, c, true)
}

// FollowTrust replaces KeepTrust in a process that has left its data directory to a successor. It follows the roster in memory.
func (n Network) FollowTrust(ctx context.Context, c Caller) (stop func(), err error) {
	n.Trust.StopStoring()
	n.member.succeeded.Store(true)
	return n.upkeep(ctx, c, false)
}

func (n Network) upkeep(ctx context.Context, c Caller, ownsKey bool) (stop func(), err error) {
	cfg := n.config(c)
	cfg.Logger = nil // the loops log their own failures
	cfg.DialPeer = func(ctx context.Context, address string) (transport.Dialled, error) {
		d, err := n.dialProved(ctx, address, api.RoleKeeper)
		if err != nil {
			err = dialError{err}
		}
		return n.whileNamed(address, d), err
	}
	cfg.DialOver = func(ctx context.Context, address string, relay func(context.Context) (net.Conn, error)) (transport.Dialled, error) {
		relayed := n
		relayed.relay = relay
		d, err := relayed.dialProved(ctx, address, api.RoleKeeper)
		if err != nil {
			err = dialError{err}
		}
		return d, err
	}
	keepers, err := transport.NewClient(cfg)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	if ownsKey {
		running.Go(func() { n.markClosed(ctx) })
	}
	if ownsKey && !n.Trust.External() {
		running.Go(func() { n.followJoinFile(ctx, c) })
	}
	running.Go(func() {
		if n.await(ctx, n.hasRoster) == nil {
			n.followRoster(ctx, keepers)
		}
	})
	running.Go(func() {
		if c.Hello.Role != api.RoleKeeper && n.await(ctx, n.hasRoster) == nil { // Raft tells a keeper
			n.followKeepers(ctx, c, keepers.Query, ownsKey)
		}
	})
	running.Go(func() {
		if !ownsKey {
			return
		}
		n.Trust.Maintain(ctx, func(ctx context.Context, r api.RenewRequest) (answer api.RenewAnswer, err error) {
			for c.Admitted != nil && !c.Admitted() {
				if !wait.Sleep(ctx, admissionLook) {
					return answer, api.Errorf(api.NotReady, "the keepers do not list this process as the %s %s", c.Hello.Role, c.Hello.ID)
				}
			}
			err = rpc.Call(ctx, keepers.Query, api.TrustRenew, nil, r, &answer)
			return answer, err
		}, n.member.log)
	})
	return func() {
		cancel()
		running.Wait()
		keepers.Close()
	}, nil
}

// dialError marks a failure on this side of a link. Its code says what is wrong with the keeper, not with this daemon.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// Revoked returns the keepers' refusal while they call this daemon's identity revoked. A daemon that refuses a keeper is not revoked.
func (n Network) Revoked() error {
	if n.member == nil {
		return nil
	}
	if refusal := n.member.revoked.Load(); refusal != nil {
		return refusal
	}
	return nil
}

// hasRoster reports whether the daemon can ask for the next roster. A keeper's first one comes with Raft.
func (n Network) hasRoster() (bool, error) {
	own, enrolled := n.Trust.Identity()
	return enrolled && (own.Role != api.RoleKeeper || n.Trust.Roster().Version > 0), nil
}

// followRoster confirms the stored roster to the leader, and stores each newer one, until ctx ends.
func (n Network) followRoster(ctx context.Context, keepers *transport.Client) {
	m := n.member
	retry := wait.Backoff{Min: 50 * time.Millisecond, Max: syncRetry}
	for ctx.Err() == nil {
		own, _ := n.Trust.Identity()
		if err := m.misfit(own); err != nil {
			m.warn("this daemon's identity does not fit: restore the settings, or revoke the identity and save a new token as the join file", err, "file", m.joinFile)
		}
		err := n.syncRoster(ctx, keepers.Query)
		if err == nil {
			m.rejected.Store(false)
			m.lapsed.Store(false)
			m.setRevoked(nil)
			retry.Reset()
			continue
		}
		code, _ := api.CodeOf(err)
		now, _ := n.Trust.Identity()
		m.lapsed.Store(now.Key == own.Key && own.Lapses && code == api.IdentityExpired)
		if now.Key == own.Key && (code == api.Revoked || code == api.ForeignIdentity) {
			again := m.rejected.Swap(true) // one refusal may be for a key that was replaced during the handshake
			if _, dialling := errors.AsType[dialError](err); code == api.Revoked && !dialling && again {
				refusal, _ := errors.AsType[*api.Error](err)
				m.setRevoked(refusal)
			}
		}
		// The other links report keepers that are away.
		if ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, ErrNoTLS) {
			m.warn("this daemon cannot update its certificate list, and keeps the one that it has", err)
		}
		wait.Sleep(ctx, retry.Next())
	}
}

// syncRoster waits for the next roster, and stores it. A roster grows with the fleet, and every daemon asks every few seconds.
// So a daemon sends only its roster's digest, and the rest if the keepers may have forgotten a part.
func (n Network) syncRoster(ctx context.Context, leader rpc.Sender) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	ask := func(holds api.Roster) (*api.Roster, error) {
		var answer api.SyncAnswer
		err := rpc.Call(ctx, leader, api.TrustSync, nil, api.SyncRequest{Holds: holds}, &answer)
		return answer.Roster, err
	}
	holds := n.Trust.Roster()
	brief := api.Roster{Fleet: holds.Fleet, Version: holds.Version}
	if holds.Seal != nil {
		brief.Seal = &api.RosterSeal{Digest: holds.Seal.Digest, Signature: holds.Seal.Signature}
	}
	next, err := ask(brief)
	if err == nil && next != nil && !follows(*next, holds) {
		next, err = ask(holds)
	}
	switch {
	case err != nil || next == nil:
		return err
	case next.Version < holds.Version:
		return api.Errorf(api.Conflict, "the keepers have version %d of the certificate list, and this daemon has version %d", next.Version, holds.Version)
	}
	return n.Trust.SetRoster(*next)
}

// follows reports whether a roster is newer than the held one, and lacks nothing that the keepers would take back from it.
func follows(next, held api.Roster) bool {
	forgotten := func(key string) bool {
		_, revoked := slices.BinarySearch(next.Revoked, key) // the keepers sort them; another order costs only a request
		return !revoked
	}
	return next.Version > held.Version && next.Began <= held.Began && !slices.ContainsFunc(held.Revoked, forgotten)
}
