package link

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/trust"
)

const (
	// joinDir holds the default join files.
	joinDir = "/etc/zero"
	// tlsOnlyFile marks, in the trust directory, a data directory that was empty when its daemon first saw a join file.
	tlsOnlyFile = "tls-only"
	// draftSuffix marks the trust directory while Found fills it.
	draftSuffix = ".new"
	// warnPause is the least time between two equal warnings.
	warnPause = time.Minute
	// maxWarnings bounds the warnings within warnPause.
	maxWarnings = 32
)

// sources are the flags that say where a daemon's identity comes from.
type sources struct {
	joinFile, defaultJoinFile string
	pki                       trust.PKI
}

// member is what a daemon knows beyond its credentials. A nil member is a program that is no daemon.
type member struct {
	joinFile string
	dir      string       // the trust directory; empty: nothing is stored
	claim    api.Identity // what the flags make of the daemon
	tlsOnly  bool         // without an identity, the daemon waits and speaks no plain
	log      hclog.Logger

	revoked   atomic.Pointer[api.Error] // a keeper's word that the identity is revoked
	rejected  atomic.Bool               // the keepers have refused the identity for good
	lapsed    atomic.Bool               // the keepers no longer list the key that a standing secret gave
	succeeded atomic.Bool               // another process has the data directory now
	joined    string                    // digest of the join secret that gave the identity; only OpenTrust and followJoinFile use it

	keepers atomic.Pointer[KnownKeepers]

	mu     sync.Mutex
	warned map[string]time.Time
}

// TrustDir returns the directory of a daemon's credentials, or "" for a daemon without a data directory.
func TrustDir(dataDir string) string {
	if dataDir == "" {
		return ""
	}
	return filepath.Join(dataDir, "trust")
}

// Flags returns the flags of a daemon's identity.
func (n *Network) Flags(program string) []settings.Flag {
	s := &n.sources
	s.joinFile = filepath.Join(joinDir, program+".join")
	s.defaultJoinFile = s.joinFile
	return []settings.Flag{
		{Name: "join-file", Value: &s.joinFile, Arg: "path", Usage: "enrolment file from zeroctl trust init or trust token; may appear later"},
		{Name: "trust-cert", Value: &s.pki.Certificate, Arg: "path", Usage: "PEM certificate chain from your own PKI, in place of --join-file; reloaded on change"},
		{Name: "trust-key", Value: &s.pki.Key, Arg: "path", Usage: "PEM key of --trust-cert"},
		{Name: "trust-ca", Value: &s.pki.CA, Arg: "path", Usage: "PEM certificates of the CAs that sign the fleet's identities, with --trust-cert"},
		{Name: "trust-strict-expiry", Value: &s.pki.StrictExpiry, Usage: "with --trust-cert, refuse every peer whose certificate has expired; that can stop writes"},
	}
}

// Expects reports, before OpenTrust, whether the daemon has an identity or the means to get one.
func (n Network) Expects(dataDir string) bool {
	return n.sources.pki.Certificate != "" || exists(n.sources.joinFile) || dataDir != "" && (exists(TrustDir(dataDir)) || exists(TrustDir(dataDir)+closedSuffix))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// LoadTrust sets Trust to the stored identity, for a command that runs beside a daemon or in its place. It writes nothing.
func (n *Network) LoadTrust(dataDir string) (err error) {
	n.member = &member{dir: TrustDir(dataDir), joinFile: n.sources.joinFile, log: hclog.NewNullLogger(), warned: map[string]time.Time{}}
	switch pki := n.sources.pki; {
	case pki == trust.PKI{} && dataDir == "":
		n.Trust = trust.New()
	case pki == trust.PKI{}:
		n.Trust, err = trust.Open(n.member.dir)
	case pki.Certificate == "" || pki.Key == "" || pki.CA == "":
		err = errors.New("an own PKI needs --trust-cert, --trust-key and --trust-ca")
	default:
		n.Trust, err = trust.OpenPKI(n.member.dir, pki)
	}
	return err
}

// OpenTrust sets Trust for a daemon. Call it before anything writes to dataDir, and run KeepTrust afterwards.
// claim is the identity that the daemon needs. A keeper with the CA's key, in its join file or in ca.key, gets that identity at once.
func (n *Network) OpenTrust(dataDir string, claim api.Identity, log hclog.Logger) error {
	if err := n.LoadTrust(dataDir); err != nil {
		return err
	}
	m := n.member
	m.claim, m.log = claim, log
	m.readKeepers()
	fresh, err := isFresh(dataDir)
	if err != nil {
		return err
	}
	m.readRevoked()
	wasClosed, err := n.stayClosed()
	if err != nil {
		return err
	}
	if n.Trust.External() {
		// The keepers would refuse the daemon, and a reload keeps role and name. Only a keeper may differ from its certificate's name.
		own, _ := n.Trust.Identity()
		if err := m.misfit(own); err != nil && (own.Role != claim.Role && !own.Node || own.Name != claim.Name && claim.Role != api.RoleKeeper) {
			return fmt.Errorf("%w: correct --name, or have your PKI issue another %s", err, n.sources.pki.Certificate)
		}
		if roster := n.Trust.Roster(); fresh && roster.Version == 0 {
			roster.Mode = api.TrustClosed
			return n.Trust.SetRoster(roster)
		}
		return nil
	}
	if err := n.checkFleet(dataDir); err != nil {
		return err
	}
	if dataDir == "" && m.joinFile == n.sources.defaultJoinFile {
		m.joinFile = "" // a keeper in memory must not act for the fleet of its host
	}
	if _, enrolled := n.Trust.Identity(); !enrolled {
		if err := m.chooseTLSOnly(fresh, exists(m.joinFile) || n.Trust.Authority() != nil); err != nil {
			return err
		}
		m.tlsOnly = m.tlsOnly || wasClosed
		if !wasClosed && m.joinFile != n.sources.defaultJoinFile && m.joinFile != "" && !exists(m.joinFile) {
			log.Info("the join file is absent; the links are plain until it appears", "file", m.joinFile)
		}
	}
	m.readJoined()
	if j := n.readJoinFile(); j != nil && j.Authority() != nil {
		n.found(j)
	}
	if _, enrolled := n.Trust.Identity(); !enrolled && claim.Role == api.RoleKeeper && n.Trust.Authority() != nil {
		n.certify(n.Trust.Authority(), "")
	}
	return nil
}

// isFresh reports whether no daemon has stored its state in the directory.
func isFresh(dataDir string) (bool, error) {
	if dataDir == "" {
		return true, nil
	}
	found, err := os.ReadDir(dataDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("open data directory: %w", err)
	}
	return !slices.ContainsFunc(found, func(e fs.DirEntry) bool {
		return !slices.Contains([]string{"lost+found", "before-reset", settings.NewDefaultsFile, "trust"}, e.Name()) && !strings.HasPrefix(e.Name(), "trust.")
	}), nil
}

// chooseTLSOnly decides whether a daemon without an identity may speak plain. The decision outlasts a restart, which finds the
// directory filled. Removing the join file undoes it.
func (m *member) chooseTLSOnly(fresh, joining bool) error {
	mark := filepath.Join(m.dir, tlsOnlyFile)
	m.tlsOnly = joining && (fresh || exists(mark))
	switch {
	case m.tlsOnly:
		return m.store(tlsOnlyFile, "")
	case m.dir != "" && exists(mark):
		return os.Remove(mark)
	}
	return nil
}

// store writes a file of the trust directory.
func (m *member) store(name, content string) error {
	if m.dir == "" {
		return nil
	}
	if err := os.MkdirAll(m.dir, 0o700); err != nil {
		return fmt.Errorf("open data directory: %w", err)
	}
	return errors.Join(durable.SyncDir(filepath.Dir(m.dir)), durable.Write(filepath.Join(m.dir, name), []byte(content), 0o600))
}

// awaitsIdentity reports whether a daemon without an identity must refrain from plain links.
func (m *member) awaitsIdentity() bool { return m != nil && m.tlsOnly }

// warn logs a problem that repeats, once in warnPause. A refusal with another text is another problem.
func (m *member) warn(msg string, err error, args ...any) {
	key := msg
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		key, args = msg+refusal.Msg, append(args, "code", int32(refusal.Code))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.warned, func(_ string, at time.Time) bool { return time.Since(at) >= warnPause })
	if _, recent := m.warned[key]; recent || len(m.warned) >= maxWarnings {
		return
	}
	m.warned[key] = time.Now()
	m.log.Warn(msg, append(args, "reason", err)...)
}
