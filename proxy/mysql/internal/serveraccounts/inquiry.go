package serveraccounts

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/wait"
)

// retryPause is the time between two rounds of questions to a group of which no server answers.
const retryPause = 100 * time.Millisecond

var errNoServer = errors.New("the host group has no server")

// inquiry is one login's business with one host group.
type inquiry struct {
	book *Book
	Group
	memory  memory
	patient bool // wait for a server if none answers

	list     listing
	selected []*accounts.Account // by the client's address, without those whose password is never checked
	doubtful bool                // some answer is not the primary's
	silent   bool                // no server has answered
}

// answer is a server's. A no of a replica counts only if no other server says yes, because it may lag.
type answer[T any] struct {
	value T
	yes   bool
	err   error
}

// consult asks the primary, or else the group's other servers, or else takes what the proxy remembers, if that is a yes.
func consult[T any](ctx context.Context, q *inquiry, remembered answer[T], ask func(context.Context, *source) answer[T]) answer[T] {
	for !q.silent || !remembered.yes {
		a := answer[T]{err: errNoServer}
		if q.Primary != "" {
			while, stop := q.WhilePrimary(ctx)
			a = ask(while, q.book.source(q.Name, q.Primary))
			stop()
			if a.err == nil {
				return a
			}
		}
		others := slices.DeleteFunc(slices.Clone(q.Servers), func(address string) bool { return address == q.Primary })
		q.Primary, q.doubtful = "", true
		a = askAll(ctx, q, others, a, ask)
		q.silent = a.err != nil
		switch {
		case !q.silent:
			return a
		case remembered.yes:
		case !q.patient || q.Down || Lasting(a.err) || !wait.Sleep(ctx, retryPause):
			return a
		default:
			q.Group = q.book.Group(q.Name)
		}
	}
	return remembered
}

// askAll returns the first yes, or else a no, or else the first failure.
func askAll[T any](ctx context.Context, q *inquiry, servers []string, best answer[T], ask func(context.Context, *source) answer[T]) answer[T] {
	answers := make(chan answer[T], len(servers))
	for _, address := range servers {
		s := q.book.source(q.Name, address)
		// The slower ones go on, because a server counts a broken login towards max_connect_errors.
		q.book.Go(func(ctx context.Context) { answers <- ask(ctx, s) })
	}
	for range servers {
		select {
		case a := <-answers:
			if a.err == nil && a.yes {
				return a
			}
			if a.err == nil || errors.Is(best.err, errNoServer) {
				best = a
			}
		case <-ctx.Done():
			return best
		}
	}
	return best
}

// lookUp finds the accounts that the client's address selects.
func (q *inquiry) lookUp(ctx context.Context, c *Client) error {
	user := c.User
	found := consult(ctx, q, answer[listing]{value: q.memory.list, yes: q.memory.list.List != nil}, func(ctx context.Context, s *source) answer[listing] {
		l, err := s.list(ctx, user, recently())
		return answer[listing]{l, err == nil && l.Has(user), err}
	})
	if found.err != nil {
		return found.err
	}
	q.list = found.value
	if !q.doubtful {
		q.book.edit(q.Name, user, func(m *memory) {
			m.list = q.list
			if !found.yes {
				m.credentials = nil
			}
		})
	}
	if found.yes && q.list.NeedsName(user) && !c.besideProxy(q.list) {
		c.hostName = q.book.nameOf(ctx, c.From.Addr())
	}
	for _, a := range q.list.Select(user, q.way(*c).Client) {
		if r := a.Uncheckable(); r == nil {
			q.selected = append(q.selected, a)
		} else if found.yes {
			q.book.Warn("an account cannot log in through a proxy", "host_group", q.Name, "reason", r)
		}
	}
	return nil
}

func (q *inquiry) way(c Client) accounts.Login { return c.way(q.list, q.TLS, q.ClientAddress) }

// accepts reports whether an account has a secret.
func (q *inquiry) accepts(ctx context.Context, a *accounts.Account, secret Secret) answer[Secret] {
	c := credential{a.User, a.Host, secret}
	remembered := answer[Secret]{value: secret, yes: slices.Contains(q.memory.credentials, c)}
	found := consult(ctx, q, remembered, func(ctx context.Context, s *source) answer[Secret] {
		right, err := s.accepts(ctx, a, secret, recently())
		return answer[Secret]{secret, right, err}
	})
	if remembered.yes && !found.yes && !q.doubtful {
		q.book.edit(q.Name, a.User, func(m *memory) { m.drop(c) })
	}
	return found
}

// unmask checks a response of mysql_native_password whose key the proxy does not know.
func (q *inquiry) unmask(ctx context.Context, a *accounts.Account, challenge, response []byte) answer[Secret] {
	return consult(ctx, q, answer[Secret]{}, func(ctx context.Context, s *source) answer[Secret] {
		secret, right, err := s.unmask(ctx, a, challenge, response)
		return answer[Secret]{secret, right, err}
	})
}
