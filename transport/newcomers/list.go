package newcomers

import (
	"container/list"
	"iter"
	"net"
	"net/netip"
	"time"
)

// Patience is the grace period of a new connection, enough for a first message over a slow network. With less,
// thousands of clients that reconnect after a failover would evict each other before any is served.
const Patience = 500 * time.Millisecond

// List holds the connections that have not sent their first message, oldest first. The caller provides locking.
type List[C comparable] struct {
	order list.List
	at    map[C]*list.Element
	from  map[netip.Addr]*list.List // the same order for each source
}

type newcomer[C comparable] struct {
	conn C
	came time.Time

	source netip.Addr
	within *list.Element // of its source's list
}

// Add puts a connection on the list.
func (l *List[C]) Add(c C) { l.AddFrom(c, netip.Addr{}) }

// AddFrom is Add for a connection whose [Source] is known.
func (l *List[C]) AddFrom(c C, source netip.Addr) {
	if l.at == nil {
		l.at, l.from = make(map[C]*list.Element), make(map[netip.Addr]*list.List)
	}
	if l.from[source] == nil {
		l.from[source] = list.New()
	}
	l.at[c] = l.order.PushBack(newcomer[C]{c, time.Now(), source, l.from[source].PushBack(c)})
}

// Source returns what counts as one origin of connections: an IPv4 address, or an IPv6 network of 64 bits.
func Source(remote net.Addr) netip.Addr {
	tcp, ok := remote.(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	ip := tcp.AddrPort().Addr().Unmap()
	if ip.Is6() {
		return netip.PrefixFrom(ip, 64).Masked().Addr()
	}
	return ip
}

// Remove takes a connection off the list, if it is there.
func (l *List[C]) Remove(c C) {
	if e := l.at[c]; e != nil {
		n := l.order.Remove(e).(newcomer[C])
		l.from[n.source].Remove(n.within)
		if l.from[n.source].Len() == 0 {
			delete(l.from, n.source)
		}
		delete(l.at, c)
	}
}

// Yield removes and returns the oldest connection, for the caller to close. ok is false if none is as old as
// patience.
func (l *List[C]) Yield(patience time.Duration) (c C, ok bool) {
	e := l.order.Front()
	if e == nil {
		return c, false
	}
	oldest := e.Value.(newcomer[C])
	if time.Since(oldest.came) < patience {
		return c, false
	}
	l.Remove(oldest.conn)
	return oldest.conn, true
}

// YieldTo is Yield for a newcomer from source. The source with the most connections yields first, and at once if it has more than
// the newcomer's source would have. One source can thus use all free room, but cannot keep another out.
func (l *List[C]) YieldTo(source netip.Addr, patience time.Duration) (c C, ok bool) {
	most, largest := 1, (*list.List)(nil)
	if own := l.from[source]; own != nil {
		most += own.Len()
	}
	for _, other := range l.from {
		if other.Len() > most {
			most, largest = other.Len(), other
		}
	}
	if largest == nil {
		return l.Yield(patience)
	}
	c = largest.Front().Value.(C)
	l.Remove(c)
	return c, true
}

// Len returns the number of connections.
func (l *List[C]) Len() int { return l.order.Len() }

// All are the connections, in no order.
func (l *List[C]) All() iter.Seq[C] {
	return func(yield func(C) bool) {
		for c := range l.at {
			if !yield(c) {
				return
			}
		}
	}
}
