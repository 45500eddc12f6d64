package keyrotation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

const fetchTimeout = 3 * time.Second

// giveAuthorities sends the trusted CAs' keys to another keeper. Package access has already required a keeper's certificate.
func (r *Rotator) giveAuthorities(_ context.Context, c *rpc.Request[struct{}]) (answer api.AuthorityAnswer, err error) {
	caller, err := proved(c.Caller)
	if err != nil {
		return answer, err
	}
	held, _ := r.env.Trust.Authorities()
	for _, a := range held {
		answer.Authorities = append(answer.Authorities, string(a.PEM()))
	}
	if len(held) > 0 {
		r.env.Log.Debug("a keeper has fetched the CA's key", "keeper", caller.Name)
	}
	return answer, nil
}

// Run keeps the keys of the trusted CAs on this keeper's disk, and only those, until ctx ends. It needs no leader.
func (r *Rotator) Run(ctx context.Context) {
	holder := r.env.Trust
	if holder == nil || holder.External() {
		return
	}
	pauses := wait.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}
	for {
		changed := holder.Changed()
		var again <-chan time.Time
		if r.gather(ctx) {
			pauses.Reset()
		} else {
			again = time.After(pauses.Next())
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
			return
		}
	}
}

// gather looks for the keys that this keeper lacks, in its join file and at the other keepers. It reports whether it has all.
func (r *Rotator) gather(ctx context.Context) (complete bool) {
	holder := r.env.Trust
	if _, enrolled := holder.Identity(); !enrolled {
		return true
	}
	lacks := func() bool { _, lacking := holder.Authorities(); return lacking > 0 }
	var reasons []string
	if err := holder.Damage(); err != nil {
		reasons = append(reasons, err.Error())
	}
	if j := holder.Founding(); j != nil && j.Authority() != nil {
		if err := r.take(j.Authority(), "the join file"); err != nil {
			reasons = append(reasons, err.Error())
		}
	}
	for _, m := range r.env.Members() {
		if m.ID == r.env.MemberID() || !lacks() {
			continue
		}
		if err := r.fetch(ctx, m); err != nil {
			reasons = append(reasons, fmt.Sprintf("asking keeper %s failed: %v", cmp.Or(m.Name, m.Address), err))
		}
	}
	missing := ""
	if holder.Authority() == nil {
		if missing = strings.Join(reasons, "; "); missing == "" {
			missing = "no other keeper has it"
		}
	}
	r.mu.Lock()
	first := missing != "" && r.missing == ""
	r.missing = missing
	r.mu.Unlock()
	if first && ctx.Err() == nil {
		r.env.Log.Warn("this keeper lacks the CA's key, and keeps asking for it; the links work", "reason", missing)
	}
	if err := holder.ForgetRetired(); err != nil {
		r.env.Log.Warn("the key of a retired CA was not deleted", "error", err)
		return false
	}
	return !lacks()
}

func (r *Rotator) fetch(ctx context.Context, from api.Member) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var answer api.AuthorityAnswer
	err := rpc.Call(ctx, rpc.To(r.env.CallAt, from.Address), api.TrustAuthorityFetch, nil, struct{}{}, &answer)
	for _, text := range answer.Authorities {
		a, bad := trust.ParseAuthority([]byte(text))
		if bad == nil {
			bad = r.take(a, "keeper "+cmp.Or(from.Name, from.Address))
		}
		err = errors.Join(err, bad)
	}
	return err
}

// take stores a CA's key if the roster trusts that CA.
func (r *Rotator) take(a *trust.Authority, source string) error {
	holder := r.env.Trust
	trusted := slices.ContainsFunc(holder.Roster().Authorities, func(der []byte) bool { return slices.Equal(der, a.Certificate()) })
	if !trusted || holder.AuthorityOf(a.Certificate()) != nil {
		return nil
	}
	if err := holder.SetAuthority(a); err != nil {
		return fmt.Errorf("the key from %s was not stored: %w", source, err)
	}
	r.env.Log.Info("this keeper has stored a CA's key", "from", source, "ca", a.Hash()[:12])
	return nil
}
