package fsm

import (
	"cmp"
	"slices"
	"time"
)

const maxJoinTokens = 4096

// JoinToken is the digest of a join secret, with what it grants. A spent token stays until its row is needed, so that a
// refusal can say why.
type JoinToken struct {
	Digest     string
	Role       string
	Name       string // empty: the secret of a first join file, for any name and any number of uses
	Cluster    string // empty: any
	Datasource string // empty: any
	Node       bool   // a proxy's token also admits a node
	Replace    bool   // its use revokes the keys that have the name, or the datasource above
	Expires    int64
	UsedBy     string // a key
	Obsolete   bool   // it was made before the newest CA came, and ends with the old ones
	By         string // the operator who made it; empty for a first join file

	Hosts    uint32 `level:"15"` // how many more hosts an invitation admits
	Standing bool   `level:"18"` // it has no name, and does not expire

	Accounts string `level:"21"` // of an invitation for local proxies
}

// Usable reports whether the token can enrol a key at that time.
func (j *JoinToken) Usable(now int64) bool { return j.UsedBy == "" && now < j.Expires }

// JoinTokens are the tokens, by digest.
func (s *State) JoinTokens() []*JoinToken { return all[JoinToken](s.txn(), tableJoinTokens, nil) }

// JoinToken is one token, nil when unknown.
func (s *State) JoinToken(digest string) *JoinToken {
	return first[JoinToken](s.txn(), tableJoinTokens, key(digest))
}

func (t *txn) token(digest string) *JoinToken {
	return first[JoinToken](t.Txn, tableJoinTokens, key(digest))
}

// addJoinToken stores a token. A full table loses the spent token that expires first.
func (t *txn) addJoinToken(j *JoinToken) *Refusal {
	if !validName(j.Digest, j.Role) || max(len(j.Name), len(j.Cluster), len(j.Datasource)) > maxName {
		return refuse(CodeBadRequest, "a join token needs a digest and a role, and each of its texts has at most %d bytes", maxName)
	}
	if t.token(j.Digest) != nil {
		return refuse(CodeConflict, "the join token exists")
	}
	if tokens := all[JoinToken](t.Txn, tableJoinTokens, nil); len(tokens) >= maxJoinTokens {
		spent := slices.DeleteFunc(tokens, func(o *JoinToken) bool { return o.Usable(t.header.Time) })
		if len(spent) == 0 {
			return refuse(CodeRateLimited, "%d join tokens are unused, which is the limit: revoke some, or let them expire", maxJoinTokens)
		}
		t.drop(tableJoinTokens, slices.MinFunc(spent, func(a, b *JoinToken) int { return cmp.Compare(a.Expires, b.Expires) }))
	}
	t.put(tableJoinTokens, j)
	return nil
}

// endRoleSecrets lets the secrets of the first join files expire at that time at the latest.
func (t *txn) endRoleSecrets(at int64) {
	for _, j := range all[JoinToken](t.Txn, tableJoinTokens, nil) {
		if j.Name == "" && j.Hosts == 0 && !j.Standing && j.Expires > at {
			ended := *j
			ended.Expires = at
			t.put(tableJoinTokens, &ended)
		}
	}
}

// obsoleteTokens marks every token as one of the CAs so far.
func (t *txn) obsoleteTokens() {
	for _, j := range all[JoinToken](t.Txn, tableJoinTokens, nil) {
		old := *j
		old.Obsolete = true
		t.put(tableJoinTokens, &old)
	}
}

// AddJoinToken stores a token for one name and one use. It replaces that name's unused token.
type AddJoinToken struct {
	Token JoinToken
}

func (*AddJoinToken) commandType() Type { return typeAddJoinToken }

func (c *AddJoinToken) apply(t *txn) ([]byte, *Refusal) {
	if _, refusal := t.trust(); refusal != nil {
		return nil, refusal
	}
	j := c.Token
	if j.Name == "" || j.UsedBy != "" {
		return nil, refuse(CodeBadRequest, "a new join token needs a name, and is unused")
	}
	for _, old := range all[Credential](t.Txn, tableCredentials, nil) {
		if !j.Replace && old.Valid(t.header.Time) && j.covers(old) {
			return nil, enrolledAlready(old)
		}
	}
	for _, old := range all[JoinToken](t.Txn, tableJoinTokens, nil) {
		if old.Role == j.Role && old.Name == j.Name && old.Cluster == j.Cluster && old.UsedBy == "" {
			t.drop(tableJoinTokens, old)
		}
	}
	return nil, t.addJoinToken(&j)
}

// covers reports whether the token names a credential, by its name or by its datasource.
func (j *JoinToken) covers(c *Credential) bool {
	sameName := j.Name == c.Name && (j.Cluster == "" || j.Cluster == c.Cluster)
	sameDatasource := j.Datasource != "" && j.Datasource == c.Datasource
	return j.Role == c.Role && (sameName || sameDatasource)
}

func enrolledAlready(by *Credential) *Refusal {
	what := ""
	if by.Datasource != "" {
		what = " for " + by.Datasource
	}
	return refuse(CodeConflict, "%s %s is enrolled%s with another key: if that host lost its disk, use `zeroctl trust token %s %s --replace`",
		by.Role, by.Name, what, by.Role, by.Name)
}

// inTheWay refuses a claim because of its rival. A token for the rival's name would not serve an agent with another name.
func inTheWay(rival, claim *Credential) *Refusal {
	if rival.Name == claim.Name || claim.Datasource == "" {
		return enrolledAlready(rival)
	}
	return refuse(CodeConflict, "%s %s is enrolled for %s with another key: if %s takes its place, use `zeroctl trust token %s %s --datasource %s --replace`",
		rival.Role, rival.Name, rival.Datasource, claim.Name, claim.Role, claim.Name, claim.Datasource)
}

// Enrol spends a join token on a key. A retry with the same key succeeds.
type Enrol struct {
	Digest     string
	Credential Credential // as claimed; a token for one name decides Node
}

func (*Enrol) commandType() Type { return typeEnrol }

func (c *Enrol) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	claim := c.Credential
	if refusal = cmp.Or(refusal, claim.check()); refusal != nil {
		return nil, refusal
	}
	j := t.token(c.Digest)
	if j != nil && j.Accounts != "" {
		return t.enrolLocal(j, claim)
	}
	if refusal := j.grants(&claim); refusal != nil {
		return nil, refusal
	}
	known, refusal := t.knownKey(&claim)
	switch {
	case refusal != nil:
		return nil, refusal
	case known && (j.Name == "" || j.UsedBy == claim.Key):
		return nil, nil
	case j.UsedBy != "":
		return nil, badToken(&claim, "the join token was used already")
	case t.header.Time >= j.Expires:
		return nil, badToken(&claim, "the join token expired at "+time.Unix(0, j.Expires).UTC().Format(time.RFC3339))
	}
	if j.Name != "" {
		claim.Node, claim.By = j.Node && claim.Role == roleProxy, j.By
	}
	rivals := t.rivalsOf(&claim)
	if j.Standing {
		if refusal := j.standingRefusal(&claim, rivals); refusal != nil {
			return nil, refusal
		}
	}
	for _, rival := range rivals {
		if !j.Replace || !j.covers(rival) {
			return nil, inTheWay(rival, &claim)
		}
	}
	if j.Name != "" {
		used := *j
		used.UsedBy = claim.Key
		t.put(tableJoinTokens, &used)
	} else if refusal := t.needsOwnToken(j, &claim); refusal != nil {
		return nil, refusal
	}
	return nil, t.addCredential(row, claim, rivals)
}

// needsOwnToken refuses the claims that a first join file is too weak for, because every host of the role has that file.
// A node that was registered before trust began stays a node.
func (t *txn) needsOwnToken(first *JoinToken, claim *Credential) *Refusal {
	if first.Standing && claim.Role == roleAgent {
		return nil
	}
	for _, old := range all[Credential](t.Txn, tableCredentials, nil) {
		if old.Revoked != 0 && claim.rivals(old) {
			return badToken(claim, old.Role+" "+old.Name+" was revoked, so the first join file does not serve its host")
		}
	}
	if claim.isNode() && !first.Node && !t.hasNode(claim.Name) {
		return badToken(claim, "the proxies' first join file makes no new node")
	}
	return nil
}

func (t *txn) hasNode(id string) bool { return first[Node](t.Txn, tableNodes, key(id)) != nil }

// PreviewEnrol returns the credential that the command would store at that time, and changes nothing.
func (s *State) PreviewEnrol(c *Enrol, now int64) (*Credential, *Refusal) {
	t := s.snapshot().begin(s.index+1, s.term)
	t.header = Header{Time: now}
	defer t.Abort()
	if _, refusal := c.apply(t); refusal != nil {
		return nil, refusal
	}
	return t.credential(c.Credential.Key), nil
}

// grants refuses a claim that the token, which may be nil, is not for.
func (j *JoinToken) grants(claim *Credential) *Refusal {
	switch {
	case j == nil:
		return badToken(claim, "the keepers do not know the join token, or it was withdrawn")
	case !j.Admits(claim.Role):
		return badToken(claim, "the join token is for the role "+j.Role+", not "+claim.Role)
	case j.Name == "":
		return nil
	case j.Name != claim.Name:
		return badToken(claim, "the join token is for the name "+j.Name+", not "+claim.Name)
	case j.Cluster != "" && j.Cluster != claim.Cluster:
		return badToken(claim, "the join token is for the cluster "+j.Cluster+", not "+claim.Cluster)
	case j.Datasource != "" && j.Datasource != claim.Datasource:
		return badToken(claim, "the join token is for the datasource "+j.Datasource+", not "+claim.Datasource)
	}
	return nil
}

// Admits reports whether the token is for that role. A zeroproxy without a cluster is a node.
func (j *JoinToken) Admits(role string) bool {
	return j.Role == role || j.Role == roleProxy && role == roleNode && (j.Node || j.Name == "")
}

func badToken(claim *Credential, why string) *Refusal {
	flag := ""
	if claim.Node {
		flag = " --node"
	}
	return refuse(CodeBadJoinToken, "%s: get a new one with `zeroctl trust token %s %s%s`", why, claim.Role, claim.Name, flag)
}
