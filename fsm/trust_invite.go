package fsm

import (
	"cmp"
	"strings"
	"time"
)

// InviteHosts stores a token that gives each of Token.Hosts hosts an operator's identity.
type InviteHosts struct {
	Token JoinToken
}

func (*InviteHosts) commandType() Type { return typeInviteHosts }

func (c *InviteHosts) apply(t *txn) ([]byte, *Refusal) {
	if _, refusal := t.trust(); refusal != nil {
		return nil, refusal
	}
	if c.Token.Hosts == 0 || c.Token.UsedBy != "" || c.Token.Replace && c.Token.Name == "" {
		return nil, refuse(CodeBadRequest, "a new invitation is unused, admits at least one host, and names the host that it replaces")
	}
	return nil, t.addJoinToken(new(c.Token))
}

// JoinHost spends one use of an invitation on a key. A retry with the same key succeeds, and spends nothing.
type JoinHost struct {
	Digest     string
	Credential Credential
}

func (*JoinHost) commandType() Type { return typeJoinHost }

// Preview returns the refusal that the command would get at that time, and changes nothing.
func (c *JoinHost) Preview(s *State, now int64) *Refusal {
	t := s.snapshot().begin(s.index+1, s.term)
	t.header = Header{Time: now}
	defer t.Abort()
	_, refusal := c.apply(t)
	return refusal
}

func (c *JoinHost) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	claim := c.Credential
	if refusal = cmp.Or(refusal, claim.check()); refusal != nil {
		return nil, refusal
	}
	j := t.token(c.Digest)
	if j == nil || j.Role != claim.Role {
		return nil, badInvitation("the keepers do not know the token, or it was withdrawn")
	}
	known, refusal := t.knownKey(&claim)
	switch {
	case refusal != nil:
		return nil, refusal
	case known && t.credential(claim.Key).Valid(t.header.Time):
		return nil, nil
	case j.Hosts == 0:
		return nil, badInvitation("the token was used already")
	case t.header.Time >= j.Expires:
		return nil, badInvitation("the token expired at " + time.Unix(0, j.Expires).UTC().Format(time.RFC3339))
	case j.Name != "" && j.Name != claim.Name:
		return nil, badInvitation("the token is for " + j.Name + ", not " + claim.Name)
	}
	rivals := t.rivalsOf(&claim)
	if len(rivals) > 0 && !j.Replace {
		host := claim.Name[strings.LastIndexByte(claim.Name, '@')+1:]
		return nil, refuse(CodeConflict, "a host named %s has joined already: rename this one, or get a token of `zeroctl invite --replace %s` if it takes that host's place", host, host)
	}
	used := *j
	if used.Hosts--; used.Hosts == 0 {
		used.UsedBy = claim.Key
	}
	t.put(tableJoinTokens, &used)
	claim.By = j.By
	return nil, t.addCredential(row, claim, rivals)
}

func badInvitation(why string) *Refusal {
	return refuse(CodeBadJoinToken, "%s: get a new one with `zeroctl invite` on a host of the fleet", why)
}
