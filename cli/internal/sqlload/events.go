package sqlload

import "github.com/zerokeeper/zero/transport/sqlquote"

// disableEvent returns a CREATE EVENT whose event does not run. A dump does not say whether the old server's scheduler was on.
func (l *loader) disableEvent(s *tokens, t target) string {
	i := s.find(s.find(0, "ON"), "ENABLE", "DISABLE", "COMMENT", "DO")
	status := s.at(i)
	off := edit{status.From, status.To(), "DISABLE"}
	switch {
	case status.Is("ENABLE"):
	case status.Is("DISABLE") && s.at(i+1).Is("ON") && s.has(i+2): // from a replica; a promotion could enable it
		off.to = s.at(i + 2).To()
	case status.Is("COMMENT", "DO"): // the default is ENABLE
		off.with += " " + status.Text
	default:
		return s.text
	}
	add(&l.report.enableEvents, "ALTER "+definerClause(s, t)+"EVENT "+sqlquote.Name(t.database)+"."+sqlquote.Name(t.name)+" ENABLE;")
	return s.edited(off)
}

// definerClause returns that of a CREATE with a space behind it, or "". ALTER EVENT without it changes the definer.
func definerClause(s *tokens, t target) string {
	i := s.find(0, "DEFINER", t.object.Text)
	if !s.at(i).Is("DEFINER") || s.at(i+2).Is("CURRENT_USER") {
		return ""
	}
	clause := "DEFINER=" + sqlquote.Name(s.at(i+2).value())
	if s.at(i + 3).Is("@") {
		clause += "@" + sqlquote.Name(s.at(i+4).value())
	}
	return clause + " "
}

// withoutDefaultCompletion removes ON COMPLETION NOT PRESERVE, which MySQL writes and cannot read under HIGH_NOT_PRECEDENCE.
func withoutDefaultCompletion(s *tokens) string {
	i := s.find(s.find(0, "ON")+1, "ON", "DO")
	if !s.at(i+1).Is("COMPLETION") || !s.at(i+2).Is("NOT") || !s.has(i+3) {
		return s.text
	}
	return s.edited(edit{s.at(i).From, s.at(i + 3).To(), ""})
}
