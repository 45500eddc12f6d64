package replication

import (
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// A MySQL replica that already has a GTID acknowledges the real transaction and skips it. Once the GTID's owner has used
// that number, the sets are equal and the row is missing. So the agent stores each GTID of a source that the replica had
// before the primary did. Such a GTID counts as errant until the server is rebuilt.

// claims is the content of claimed.json.
type claims struct {
	GTIDs string `json:"gtids,omitempty"`
	Had   string `json:"had,omitempty"` // all that the server had received or written when it was last compared
}

func (f *Follower) claimsFile() statefile.File { return statefile.Claimed.In(f.Dir) }

// LoadClaims reads what the agent's previous process stored. Call it first.
func (f *Follower) LoadClaims() error {
	if _, err := f.claimsFile().Read(&f.claims); err != nil {
		return fmt.Errorf("read which GTIDs the server has claimed: %w", err)
	}
	f.claimsFile().OnClear(&f.claiming, func() { f.setClaims(claims{}) })
	return nil
}

func (f *Follower) setClaims(c claims) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.claims = c
}

// storeClaims keeps the claims in memory even if the disk fails. The caller holds claiming.
func (f *Follower) storeClaims(c claims) {
	if c == f.claims {
		return
	}
	f.setClaims(c)
	if err := f.claimsFile().Write(c); err != nil {
		f.Log.Error("the next agent process may misjudge which GTIDs this server has claimed", "datasource", f.Address, "gtids", c.GTIDs, "error", err)
	}
}

// claimed returns the stored GTIDs that still name other transactions on the server. A rebuild puts them into gtid_purged,
// together with transactions that the server never had. The expiry of its binary logs adds none of those.
func (f *Follower) claimed(s mysql.State) gtid.Set {
	f.mu.Lock()
	c := f.claims
	f.mu.Unlock()
	stored, _ := gtid.Parse(c.GTIDs) // an unknown set fails the comparison
	had, err := gtid.Parse(c.Had)
	if purged := s.Sets().Purged; err == nil && purged.Covers(stored) && !had.Covers(purged) {
		return gtid.Set{}
	}
	return stored.Intersect(convert.Executed(s))
}

// believable returns a MySQL source's set without the GTIDs that name other transactions on this server: its claims,
// and those that it reused as a primary that was behind. now was read before the source's set.
func (f *Follower) believable(text string, start Start, now health.Status) (string, error) {
	theirs, err := gtid.ParseState(text)
	s := now.State
	if err != nil || !s.Reachable {
		return text, err
	}
	f.claiming.Lock()
	defer f.claiming.Unlock()
	claimed := f.claimed(s).Union(f.newClaims(theirs, now))
	believed := theirs.Minus(claimed).Minus(reusedOnMySQL(start, now))
	if err := believed.Err(); err != nil {
		return "", err
	}
	next := claims{GTIDs: claimed.String()}
	if !claimed.Empty() {
		next.Had = s.Sets().Received.String()
	}
	f.storeClaims(next)
	return believed.String(), nil
}

// newClaims returns the GTIDs of the replica's source that the primary lacks, and has not sent either. What it did send
// shows a primary that has lost transactions, and so does anything while the keepers vouch for no process of it.
func (f *Follower) newClaims(theirs gtid.Set, now health.Status) gtid.Set {
	grants, r := f.Keepers.Grants(), now.State.Replication
	if r == nil || len(grants) == 0 || grants[0].Admission == nil || grants[0].Admission.Started == 0 {
		return gtid.Set{}
	}
	sent := now.HighWater
	if r.Source() == grants[0].Primary.Address {
		retrieved, _ := gtid.Parse(r.Retrieved) // an unknown set fails the comparison
		sent = sent.Union(retrieved)
	}
	return convert.Executed(now.State).From(r.SourceUUID).Minus(theirs).Minus(sent)
}

// reusedOnMySQL returns the server's own GTIDs after its fork.
func reusedOnMySQL(start Start, now health.Status) gtid.Set {
	at, forked := start.fork(now)
	if !forked {
		return gtid.Set{}
	}
	return convert.Executed(now.State).From(now.State.Origin()).Minus(at)
}

// Ambiguous returns an error if some GTIDs name other transactions on this server than on the primary. An empty transaction on
// the primary would only hide that, and a copy of this server would look complete. The caller needs no turn.
func (f *Follower) Ambiguous() error {
	start, now := f.Restarts.now()
	if now.State.Flavor != mysql.MySQL {
		return nil
	}
	if both := f.claimed(now.State).Union(reusedOnMySQL(start, now)); !both.Empty() {
		return fmt.Errorf("%w: this server took %s before the primary did, and would skip the primary's transactions of those GTIDs",
			mysql.ErrErrantData, both)
	}
	return nil
}
