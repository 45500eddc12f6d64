package serveraccounts

import (
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/subtle"
	"hash/crc32"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/accounts"
)

const (
	// fresh is how long a server's answer counts, and so how late a change of an account may take effect.
	fresh = time.Second
	// linger is how long an unused connection or a computed hash is kept.
	linger = 30 * time.Second
	// maxLanes bounds the connections to one server. All questions about one name take the same, so that they share an answer.
	maxLanes = 4
	// maxNames bounds each table of names or addresses.
	maxNames = 1 << 16
)

// source asks one server about its accounts.
type source struct {
	book           *Book
	group, address string
	lanes          [maxLanes]chan *lane // each holds its lane while that is free

	mu     sync.Mutex
	lists  map[string]listing
	proofs map[credential]proof
}

// credential is a secret of an account.
type credential struct {
	user, host string
	secret     Secret
}

// proof is a server's word that a credential is right.
type proof struct {
	asked time.Time
	hash  string // of caching_sha2_password, which is slow to compute
}

func newSource(book *Book, group, address string) *source {
	s := &source{book: book, group: group, address: address, lists: map[string]listing{}, proofs: map[credential]proof{}}
	for i := range s.lanes {
		s.lanes[i] = make(chan *lane, 1)
		s.lanes[i] <- new(lane)
	}
	return s
}

// ask runs work unless answered holds, before or after the wait for the name's lane.
func (s *source) ask(ctx context.Context, user string, answered func() bool, work func(*backend.Conn) error) error {
	if answered() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.book.Timeout)
	defer cancel()
	free := s.lanes[crc32.ChecksumIEEE([]byte(user))%maxLanes]
	select {
	case l := <-free:
		defer func() { free <- l }()
		if answered() {
			return nil
		}
		return l.run(ctx, s, work)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// recently is the time from which answers count for a login.
func recently() time.Time { return time.Now().Add(-fresh) }

// list returns the accounts that concern a name, as they were at some time after since.
func (s *source) list(ctx context.Context, user string, since time.Time) (l listing, _ error) {
	answered := func() bool {
		l = load(&s.mu, s.lists, user)
		return l.asked.After(since)
	}
	err := s.ask(ctx, user, answered, func(b *backend.Conn) (err error) {
		l, err = readList(b, user)
		if err == nil {
			store(&s.mu, s.lists, user, l)
		}
		return err
	})
	return l, err
}

// accepts reports whether an account had a secret at some time after since.
func (s *source) accepts(ctx context.Context, a *accounts.Account, secret Secret, since time.Time) (bool, error) {
	if secret == (Secret{}) {
		return a.EmptyPassword, nil
	}
	c := credential{a.User, a.Host, secret}
	last := load(&s.mu, s.proofs, c)
	if last.asked.After(since) {
		return true, nil
	}
	challenge := packet.NewSalt()
	if a.Plugin == accounts.Native {
		return s.prove(ctx, c, "", passwordCheck{a, challenge, secret.nativeResponse(challenge)}, since)
	}
	for _, salt := range a.Salts {
		hash := last.hash
		if !strings.HasPrefix(hash, salt) {
			hash = accounts.HashSHA2(secret.Password, salt)
		}
		digest := sha256.Sum256([]byte(string(challenge) + hash))
		if right, err := s.prove(ctx, c, hash, passwordCheck{a, challenge, digest[:]}, since); right || err != nil {
			return right, err
		}
	}
	return false, nil
}

func (s *source) prove(ctx context.Context, c credential, hash string, check passwordCheck, since time.Time) (right bool, _ error) {
	answered := func() bool {
		right = load(&s.mu, s.proofs, c).asked.After(since)
		return right
	}
	err := s.ask(ctx, c.user, answered, func(b *backend.Conn) error {
		asked := time.Now()
		rows, err := s.confirm(b, check)
		right = len(rows) > 0
		if right {
			store(&s.mu, s.proofs, c, proof{asked, hash})
		}
		return err
	})
	return right, err
}

// unmask checks a client's response of mysql_native_password, and returns the key in it. An administrator's key stays masked.
func (s *source) unmask(ctx context.Context, a *accounts.Account, challenge, response []byte) (secret Secret, right bool, _ error) {
	if len(response) != sha1.Size {
		return secret, false, nil
	}
	err := s.ask(ctx, a.User, func() bool { return false }, func(b *backend.Conn) error {
		rows, err := s.confirm(b, passwordCheck{a, challenge, response})
		right = len(rows) > 0 && len(rows[0]) == 1
		if right {
			key := []byte(string(response))
			subtle.XORBytes(key, key, []byte(rows[0][0]))
			secret.Key = string(key)
		}
		return err
	})
	return secret, right, err
}

// sweep drops old answers, and closes the connections that were not used for idle.
func (s *source) sweep(idle time.Duration) {
	for _, free := range s.lanes {
		select {
		case l := <-free:
			if time.Since(l.used) >= idle {
				l.close()
			}
			free <- l
		default:
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.lists, func(_ string, l listing) bool { return time.Since(l.asked) > fresh })
	maps.DeleteFunc(s.proofs, func(_ credential, p proof) bool { return time.Since(p.asked) > linger })
}

func load[K comparable, V any](mu *sync.Mutex, table map[K]V, key K) V {
	mu.Lock()
	defer mu.Unlock()
	return table[key]
}

func store[K comparable, V any](mu *sync.Mutex, table map[K]V, key K, value V) {
	mu.Lock()
	defer mu.Unlock()
	put(table, key, value)
}

// put makes room in a full table by dropping any entry.
func put[K comparable, V any](table map[K]V, key K, value V) {
	if len(table) >= maxNames {
		for other := range table {
			delete(table, other)
			break
		}
	}
	table[key] = value
}
