package serveraccounts

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/accounts"
)

const (
	// refusalLasts outlasts the pauses of an application that connects seldom.
	refusalLasts = time.Hour
	maxRefusals  = 256
)

// knock names the clients of one user on one host.
type knock struct {
	inGroup
	from netip.Addr
}

// refusedLogin is a login with the right password that the proxy has refused, although a server would admit the client.
type refusedLogin struct {
	client Client
	why    string // names the account and the remedy
	judged bool   // the grant tables alone show the cause
	at     time.Time
}

func knockOf(group string, c Client) knock { return knock{inGroup{group, c.User}, c.From.Addr()} }

func (b *Book) noteRefusal(group string, c Client, why string, judged bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.refused[knockOf(group, c)]; known || len(b.refused) < maxRefusals {
		b.refused[knockOf(group, c)] = refusedLogin{c, why, judged, time.Now()}
	}
}

func (b *Book) noteJudged(group string, c Client, r *accounts.Refusal) {
	if r.OfProxy() {
		b.noteRefusal(group, c, r.Error(), true)
	}
}

func (b *Book) forgetRefusal(k knock) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.refused, k)
}

// Refused describes the recently refused accounts of a group, sorted. It leaves out those that the primary shows to be mended.
func (b *Book) Refused(ctx context.Context, group string) (reasons []string) {
	b.mu.Lock()
	all := maps.Clone(b.refused)
	b.mu.Unlock()
	for k, r := range all {
		switch {
		case time.Since(r.at) > refusalLasts || k.group == group && r.judged && b.mended(ctx, group, r.client):
			b.forgetRefusal(k)
		case k.group == group:
			reasons = append(reasons, r.why)
		}
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}

// mended is false while the primary does not answer.
func (b *Book) mended(ctx context.Context, group string, c Client) bool {
	g := b.Group(group)
	if g.Primary == "" {
		return false
	}
	l, err := b.source(group, g.Primary).list(ctx, c.User, recently())
	if err != nil {
		return false
	}
	_, r := l.Judge(c.way(l, g.TLS, g.ClientAddress))
	return r == nil || !r.OfProxy()
}
