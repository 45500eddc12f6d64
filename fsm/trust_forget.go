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
