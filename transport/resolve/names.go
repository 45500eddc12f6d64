package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	patience      = 200 * time.Millisecond // for DNS, before the last good addresses serve; less than any probe's timeout
	patienceAgain = 20 * time.Millisecond  // the same for a name that fails already
	patienceIdle  = 2 * time.Second        // the same for a name that is not in use, whose last answer is old
	queryLimit    = 20 * time.Second       // lets the resolver get past two silent name servers
	unprovedAge   = 5 * time.Minute        // see Dialer.Proves
	inUse         = time.Minute            // how long a name is in use after a link has asked for it
	reportAfter   = 2 * time.Second        // Failing leaves out a shorter failure
	recheckEvery  = time.Second            // between the queries that Failing starts for a name
	maxNames      = 4096
)

// Answer is where a name leads.
type Answer struct {
	Addrs   []netip.Addr  // at least one; must not be modified
	Failure *net.DNSError // why Addrs are the last good ones; nil: DNS has just given them
}

// book holds the names that have resolved at least once.
type book struct {
	ask func(ctx context.Context, host string) ([]netip.Addr, error)

	mu    sync.Mutex // guards the entries too
	names map[string]*entry
}

type entry struct {
	Answer
	answered time.Time     // when DNS gave Addrs
	took     time.Duration // to give them
	failed   time.Time     // since when Failure is set
	wanted   time.Time     // when a link last asked
	asked    time.Time     // when the latest query began
	due      time.Time     // when links stop waiting for that query
	query    chan struct{} // closed at its end; nil: none runs
}

var shared = &book{names: map[string]*entry{}, ask: func(ctx context.Context, host string) ([]netip.Addr, error) {
	list, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for i := range list {
		list[i] = list[i].Unmap()
	}
	return list, err
}}

// unlisted has the names that no report may show.
var unlisted = &book{names: map[string]*entry{}, ask: shared.ask}

// Lookup resolves a name or an IP address, as a [Dialer] with Proves does.
func Lookup(ctx context.Context, host string) (Answer, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return Answer{Addrs: []netip.Addr{ip.Unmap()}}, nil
	}
	return shared.lookup(ctx, host, true)
}

// Failing returns the errors of the names in use that have stopped resolving, sorted by name. It does not wait for DNS.
func Failing() []*net.DNSError { return shared.failing() }

func (b *book) lookup(ctx context.Context, host string, proves bool) (Answer, error) {
	b.mu.Lock()
	e := b.names[host]
	if e == nil || !proves && time.Since(e.answered) > unprovedAge {
		b.mu.Unlock()
		return b.learn(ctx, host)
	}
	b.refresh(host, e)
	e.wanted = time.Now()
	query, wait := e.query, time.Until(e.due)
	b.mu.Unlock()
	if deadline, has := ctx.Deadline(); has {
		wait = min(wait, time.Until(deadline)/2) // the connection needs time too
	}
	select {
	case <-query:
	case <-time.After(wait):
	case <-ctx.Done():
		return Answer{}, ctx.Err()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if e.query == query && e.Failure == nil {
		e.fail(&net.DNSError{Name: host, Err: "no answer in time", IsTimeout: true})
	}
	if !proves && e.Failure != nil && e.Failure.IsNotFound {
		return Answer{}, e.Failure
	}
	return e.Answer, nil
}

// learn resolves a name that has no usable addresses, so it waits for DNS as long as ctx allows.
func (b *book) learn(ctx context.Context, host string) (Answer, error) {
	asked := time.Now()
	addrs, err := b.ask(ctx, host)
	if err != nil {
		return Answer{}, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.names[host] == nil && len(b.names) >= maxNames {
		b.forgetIdlest()
	}
	b.names[host] = &entry{Answer: Answer{Addrs: addrs}, answered: time.Now(), took: time.Since(asked), wanted: time.Now()}
	return Answer{Addrs: addrs}, nil
}

func (b *book) forgetIdlest() {
	idlest := ""
	for host, e := range b.names {
		if idlest == "" || e.wanted.Before(b.names[idlest].wanted) {
			idlest = host
		}
	}
	delete(b.names, idlest)
}

// refresh starts the entry's query unless one runs. The query outlives the links that wait for it, up to queryLimit,
// because otherwise a slow name server could never report a move. The caller holds mu.
func (b *book) refresh(host string, e *entry) {
	if e.query != nil {
		return
	}
	wait := min(patience+2*e.took, patienceIdle) // a name server that is always slow has not failed
	if time.Since(e.wanted) > inUse {
		wait = patienceIdle
	} else if e.Failure != nil {
		wait = patienceAgain
	}
	e.query, e.asked, e.due = make(chan struct{}), time.Now(), time.Now().Add(wait)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), queryLimit)
		defer cancel()
		addrs, err := b.ask(ctx, host)
		b.mu.Lock()
		defer b.mu.Unlock()
		if failure, ok := errors.AsType[*net.DNSError](err); ok {
			e.fail(failure)
		} else if err != nil {
			e.fail(&net.DNSError{Name: host, Err: err.Error()})
		} else {
			e.Answer, e.answered, e.took = Answer{Addrs: addrs}, time.Now(), time.Since(e.asked)
		}
		close(e.query)
		e.query = nil
	}()
}

func (e *entry) fail(why *net.DNSError) {
	if e.Failure == nil {
		e.failed = time.Now()
	}
	e.Failure = why
}

func (b *book) failing() (list []*net.DNSError) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for host, e := range b.names {
		if e.Failure == nil || time.Since(e.wanted) > inUse {
			continue
		}
		if time.Since(e.asked) >= recheckEvery { // the report must end even if no link dials again
			b.refresh(host, e)
		}
		if time.Since(e.failed) >= reportAfter {
			list = append(list, e.Failure)
		}
	}
	slices.SortFunc(list, func(a, b *net.DNSError) int { return strings.Compare(a.Name, b.Name) })
	return list
}
