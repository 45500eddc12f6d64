package serveraccounts

import (
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/accounts"
)

// Secret logs in to a server. The zero value is the empty password.
type Secret struct {
	Password string
	Key      string // replaces Password; see backend.RecoverKey
}

// String keeps the secret out of logs.
func (Secret) String() string { return "(hidden)" }

func (s Secret) nativeResponse(challenge []byte) []byte {
	if s.Key != "" {
		return backend.KeyResponse(challenge, s.Key)
	}
	return packet.NativeResponse(challenge, s.Password)
}

// Group is a host group at one moment.
type Group struct {
	Name               string
	Primary            string // empty: unknown, or it takes no connections
	Servers            []string
	Down               bool // the outage has lasted, so no login waits for a server
	MySQL              bool
	TLS, ClientAddress bool              // of the proxy's connections to the servers
	CheckKey           accounts.CheckKey // empty: the servers ask for none
	PasswordKey        *rsa.PrivateKey   // with which clients without TLS encrypt passwords; may be nil
	// WhilePrimary returns a context that ends when Primary is replaced.
	WhilePrimary func(context.Context) (_ context.Context, stop func())
}

// Config is what a Book needs of its proxy.
type Config struct {
	Group func(name string) Group
	// Dial logs in to a server with the group's TLS. Without an account it takes the group's, and packet.CapMultiResults.
	Dial    func(ctx context.Context, group, address string, account *backend.Login) (*backend.Conn, error)
	Timeout time.Duration               // of one question
	Go      func(func(context.Context)) // runs work that ends with the proxy
	Warn    func(message string, pairs ...any)
}

// Book has what a proxy knows of the servers' accounts. All of it is in memory.
type Book struct {
	Config

	mu      sync.Mutex
	sources map[inGroup]*source // by address
	users   map[inGroup]memory  // by name
	hosts   map[netip.Addr]hostName
	refused map[knock]refusedLogin
}

type inGroup struct{ group, name string }

// memory is what remains of the logins of one name. Its slice is replaced, and never changed.
type memory struct {
	list        listing      // zero after a reload
	credentials []credential // the newest first
	pass        *Pass        // for test logins; may be nil
}

// maxCredentials bounds the remembered secrets of one name.
const maxCredentials = 16

// NewBook returns a Book that knows nothing. Close ends it.
func NewBook(cfg Config) *Book {
	return &Book{Config: cfg, sources: map[inGroup]*source{}, users: map[inGroup]memory{}, hosts: map[netip.Addr]hostName{}, refused: map[knock]refusedLogin{}}
}

func (b *Book) source(group, address string) *source {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := inGroup{group, address}
	if b.sources[key] == nil {
		b.sources[key] = newSource(b, group, address)
	}
	return b.sources[key]
}

func (b *Book) recall(group, user string) memory { return load(&b.mu, b.users, inGroup{group, user}) }

// edit changes the memory of a name, which ends with its last secret.
func (b *Book) edit(group, user string, change func(*memory)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := inGroup{group, user}
	m := b.users[key]
	change(&m)
	if len(m.credentials) == 0 {
		delete(b.users, key)
	} else {
		put(b.users, key, m)
	}
}

func (m *memory) add(c credential) {
	if !slices.Contains(m.credentials, c) {
		m.credentials = append([]credential{c}, m.credentials[:min(len(m.credentials), maxCredentials-1)]...)
	}
}

func (m *memory) drop(c credential) {
	m.credentials = slices.DeleteFunc(slices.Clone(m.credentials), func(other credential) bool { return other == c })
}

// Passes returns a Reusable pass for each name of a group that has one.
func (b *Book) Passes(group string) (list []*Pass) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, m := range b.users {
		if key.group == group && m.pass.Reusable() {
			list = append(list, m.pass)
		}
	}
	return list
}

// Sweep drops old answers and idle connections.
func (b *Book) Sweep() { b.sweep(linger) }

// Close closes the connections, once nothing uses the Book.
func (b *Book) Close() { b.sweep(0) }

func (b *Book) sweep(idle time.Duration) {
	b.mu.Lock()
	sources := slices.Collect(maps.Values(b.sources))
	b.mu.Unlock()
	for _, s := range sources {
		s.sweep(idle)
	}
}

// record is a password on its way to the proxy's next process. Its texts need not be UTF-8.
type record struct {
	Group    string `json:"group"`
	User     []byte `json:"user"`
	Host     []byte `json:"host"`
	Password []byte `json:"password"`
}

// Export returns the passwords of caching_sha2_password, for Import. Their clients then need not send them again.
func (b *Book) Export() (records []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, m := range b.users {
		for _, c := range slices.Backward(m.credentials) {
			if c.secret.Password != "" {
				text, _ := json.Marshal(record{key.group, []byte(c.user), []byte(c.host), []byte(c.secret.Password)}) // such fields cannot fail
				records = append(records, string(text))
			}
		}
	}
	return records
}

// Import takes one record of Export. A server still checks the password at each use.
func (b *Book) Import(text string) error {
	var r record
	if json.Unmarshal([]byte(text), &r) != nil {
		return errors.New("a password of the old process is unreadable, so its next client must send it") // the decoder's error would quote it
	}
	b.edit(r.Group, string(r.User), func(m *memory) {
		m.add(credential{string(r.User), string(r.Host), Secret{Password: string(r.Password)}})
	})
	return nil
}
