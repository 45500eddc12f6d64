package fsm

// WithoutTrust returns a saved state as it would be before trust began. A restore uses it when the CA's key is lost with the keepers.
func (s *State) WithoutTrust() (*State, error) {
	t := s.snapshot().begin(s.index, s.term)
	defer func() { t.Abort() }()
	dropAll[Trust](t, tableTrust, nil)
	dropAll[Credential](t, tableCredentials, nil)
	dropAll[JoinToken](t, tableJoinTokens, nil)
	if t.err != nil {
		return nil, t.err
	}
	return &State{database: t.commit(), index: s.index, term: s.term}, nil
}

// ForgetLevel is the feature level of ForgetKeys.
const ForgetLevel = 15

// ForgetKeys drops keys that an own PKI has replaced. The leader has chosen them. A revoked key stays, because that PKI may certify it again.
type ForgetKeys struct {
	Keys []string
}

func (*ForgetKeys) commandType() Type { return typeForgetKeys }

func (c *ForgetKeys) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal != nil {
		return nil, refusal
	}
	for _, k := range c.Keys {
		if old := t.credential(k); old != nil && old.Revoked == 0 && old.Generation == 0 && old.Due == 0 { // the daemons' roster names the others
			t.drop(tableCredentials, old)
		}
	}
	t.touchTrust(row)
	return nil, nil
}

// withdrawJoinTokens drops the unused tokens of a saved state, because each may have been used or withdrawn since.
// Standing secrets stay: proxies that are newer than the state need them, and the daemons bring a withdrawal back.
func (t *txn) withdrawJoinTokens() {
	for _, j := range all[JoinToken](t.Txn, tableJoinTokens, nil) {
		if j.UsedBy == "" && !j.Standing {
			t.drop(tableJoinTokens, j)
		}
	}
}
