package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// joinedFile holds, in the trust directory, the digest of the join secret that gave the identity.
	joinedFile = "joined"
	// joinLook is the pause between two reads of the join file.
	joinLook = 250 * time.Millisecond
	// enrolTimeout bounds one enrolment, with its wait for a leader.
	enrolTimeout = 5 * time.Second
	// refusedPause is the wait before a secret that the keepers refused is sent again.
	refusedPause = 5 * time.Second
	// writeTime is how long a join file may stay empty unremarked. A shell empties it before zeroctl has the token.
	writeTime = 10 * time.Second
	// redialEnrol is the longest pause between two tries within an enrolment.
	redialEnrol = 100 * time.Millisecond
)

var errNoIdentity = errors.New("the fleet uses certificates: give the daemon a token, or a keeper the join file of `zeroctl trust init` or a saved ca.key; " +
	"if the fleet has given up mTLS, stop the daemon and run its command `trust reset --open`")

// followJoinFile gets an identity whenever the daemon needs one and the join file can give it, until ctx ends.
func (n Network) followJoinFile(ctx context.Context, c Caller) {
	m := n.member
	var refused string // digest of the secret
	var again time.Time
	for ok := true; ok; ok = wait.Tick(ctx, joinLook) {
		if beingWritten(m.joinFile) {
			continue
		}
		switch j := n.readJoinFile(); {
		case j == nil:
			if _, enrolled := n.Trust.Identity(); !enrolled && n.Trust.Mode() != api.TrustOpen {
				m.warn("this daemon has no identity, and the others refuse it", errNoIdentity, "file", m.joinFile)
			}
		case j.Authority() != nil:
			n.found(j)
		case !n.needs(j), j.Digest() == refused && time.Now().Before(again):
		default:
			err := n.enrol(ctx, c, j)
			if err == nil || ctx.Err() != nil {
				continue
			}
			m.warn("this daemon cannot enrol, and tries again", err, "file", m.joinFile)
			if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, ErrNoTLS) {
				refused, again = j.Digest(), time.Now().Add(refusedPause)
			}
		}
	}
}

func beingWritten(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() == 0 && time.Since(info.ModTime()).Abs() < writeTime
}

// readJoinFile returns the join file's content, or nil if the daemon has no use for one. It logs why a file is unusable.
func (n Network) readJoinFile() *trust.Join {
	m := n.member
	lacksCAKey := m.claim.Role == api.RoleKeeper && n.Trust.Authority() == nil
	if m.joinFile == "" || n.settled() && !lacksCAKey {
		return nil
	}
	j, err := trust.LoadJoin(m.joinFile)
	if err == nil {
		err = m.fits(j)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			m.warn("the join file cannot be used; it is read again when it changes", err, "file", m.joinFile)
		}
		return nil
	}
	return j
}

// fits refuses the join file of another program.
func (m *member) fits(j *trust.Join) error {
	served := []string{api.RoleProxy, api.RoleNode} // by zeroproxy
	if j.Role() == m.claim.Role || slices.Contains(served, j.Role()) && slices.Contains(served, m.claim.Role) {
		return nil
	}
	return api.Errorf(api.BadJoinToken,
		"the file is for the role %s, and this daemon has the role %s: copy the file of this program, or use `zeroctl trust token %s %s`",
		j.Role(), m.claim.Role, m.claim.Role, m.claim.Name)
}

// settled reports whether the daemon has an identity that fits its flags, and that the keepers know.
func (n Network) settled() bool {
	own, enrolled := n.Trust.Identity()
	return enrolled && n.Trust.Roster().Version > 0 && n.member.misfit(own) == nil && n.Trust.Check(own) == nil &&
		!n.member.rejected.Load() && !n.member.lapsed.Load()
}

// misfit says how an identity falls short of the flags.
func (m *member) misfit(own api.Identity) error {
	want := m.claim
	role := own.Role == want.Role || want.Role == api.RoleNode && own.Node
	if role && own.Name == want.Name && own.Datasource == want.Datasource && (want.Cluster == "" || own.Cluster == want.Cluster) && (own.Node || !want.Node) {
		return nil
	}
	return fmt.Errorf("the certificate is for %s, and the settings need one for %s", describe(own), describe(want))
}

func describe(id api.Identity) string {
	text := id.Role + " " + id.Name
	if scope := id.Cluster + id.Datasource; scope != "" {
		text += " of " + scope
	}
	if id.Node {
		text += ", also a node"
	}
	return text
}

// needs reports whether the daemon should get an identity with this join file. A file counts once: a revoked daemon must not let itself in again.
// A lapse is no revocation.
func (n Network) needs(j *trust.Join) bool {
	_, enrolled := n.Trust.Identity()
	return !enrolled || n.member.lapsed.Load() || !n.settled() && j.Digest() != n.member.joined
}

// found lets a keeper sign its own certificate with the CA of the first keepers' join file.
// A keeper that needs no certificate only remembers the file, as a source of the CA's key.
func (n Network) found(j *trust.Join) {
	if known := n.Trust.Founding(); known == nil || known.Digest() != j.Digest() {
		n.Trust.SetFounding(j) // before the identity, with which trust may begin
	}
	own, _ := n.Trust.Identity()
	unknown := n.Trust.Roster().Version == 0 // to any group
	if misnamed := own.Name != n.member.claim.Name && unknown; !n.needs(j) && !misnamed {
		return
	}
	ca := j.Authority()
	corrected := unknown && n.member.joined != "" && n.member.joined != j.Digest() // ca.key may then come from the former file
	if saved := n.Trust.Authority(); saved != nil && saved.Fleet() == ca.Fleet() && !corrected {
		ca = saved // the file's CA may have been retired
	}
	n.certify(ca, j.Digest())
}

// certify gives a keeper its identity without asking anybody.
func (n Network) certify(ca *trust.Authority, joined string) {
	m := n.member
	mode := api.TrustOpen
	if m.tlsOnly || n.Trust.Mode() == api.TrustClosed { // a restart and another join file do not open a keeper
		mode = api.TrustClosed
	}
	if err := n.Trust.Certify(ca, m.claim, mode); err != nil {
		m.warn("this keeper cannot sign its own certificate", err, "file", m.joinFile)
		return
	}
	n.noteJoined(joined)
}

// enrol exchanges the join secret for a certificate, at a keeper under the join file's CA.
func (n Network) enrol(ctx context.Context, c Caller, j *trust.Join) error {
	request, err := n.Trust.Request()
	if err != nil {
		return err
	}
	cfg := n.config(c)
	cfg.Logger, cfg.BackoffMax = nil, redialEnrol
	cfg.DialPeer = func(ctx context.Context, address string) (transport.Dialled, error) {
		conn, err := n.Dial(ctx, address)
		if err != nil {
			return transport.Dialled{}, err
		}
		secured, err := n.Trust.Pinned(ctx, conn, j)
		if err != nil {
			return transport.Dialled{}, explainHandshake(err)
		}
		if err := n.mayMove(secured, j); err != nil {
			return transport.Dialled{}, errors.Join(err, conn.Close())
		}
		return transport.Dialled{Conn: secured}, nil
	}
	client, err := transport.NewClient(cfg)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, enrolTimeout)
	defer cancel()
	var answer api.EnrolAnswer
	body := api.EnrolRequest{Secret: j.Secret(), Request: request, Claim: n.member.claim}
	_, body.Claim.Lapses = j.Standing()
	// The keepers answer a repeated request for the same key, so a lost answer is harmless.
	if err := rpc.Call(ctx, client.Query, api.TrustEnrol, nil, body, &answer); err != nil {
		if code, _ := api.CodeOf(err); code == api.Revoked { // the key was enrolled, the answer lost, and the key revoked
			n.Trust.DropRequest()
		}
		return err
	}
	if err := n.Trust.Install(answer.Certificate, answer.Roster); err != nil {
		return fmt.Errorf("install the certificate: %w", err)
	}
	n.noteJoined(j.Digest())
	return nil
}

// mayMove refuses a keeper of another fleet than the daemon's, before that keeper has spent the token.
func (n Network) mayMove(conn *tls.Conn, j *trust.Join) error {
	keeper, err := trust.Under(new(conn.ConnectionState()), j.Hash())
	if own, enrolled := n.Trust.Identity(); err == nil && enrolled && n.Trust.Roster().Version > 0 && own.Fleet != keeper.Fleet {
		return api.Errorf(api.ForeignIdentity, "this daemon is of the fleet %s, and the join file of %s: to move the daemon, stop it, and run its command `trust reset`",
			own.Fleet, keeper.Fleet)
	}
	return err
}

// noteJoined records which join file gave the new identity.
func (n Network) noteJoined(digest string) {
	m := n.member
	m.joined = digest
	m.rejected.Store(false)
	m.lapsed.Store(false)
	m.setRevoked(nil)
	if err := m.store(joinedFile, m.joined); err != nil {
		m.warn("cannot record which join file was used", err)
	}
	own, _ := n.Trust.Identity()
	m.log.Info("this daemon has its identity", "fleet", own.Fleet, "identity", describe(own), "key", own.Key)
}

// readJoined reads what noteJoined stored.
func (m *member) readJoined() {
	if m.dir == "" {
		return
	}
	digest, err := durable.Read(filepath.Join(m.dir, joinedFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.warn("cannot read which join file was used", err)
	}
	m.joined = string(digest)
}
