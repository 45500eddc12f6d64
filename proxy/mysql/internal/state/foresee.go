package state

// Foresee says what a planned switch would do to the session, without asking the server. reason is why the session would
// close. unexamined means that the server's answers decide. Locks do not count, because the switch waits for them.
func (s *State) Foresee() (reason string, unexamined bool) {
	var known State
	known.pins = s.pins
	if s.unseen == "" { // a routine may have dropped the tables
		known.tempTables, known.hidden = s.tempTables, s.hidden
	}
	if reason = known.PinReason(); reason == "" {
		reason = s.Prepared.Unmovable()
	}
	return reason, reason == "" && s.unseen != ""
}
