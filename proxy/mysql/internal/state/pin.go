package state

// Pin is why a session must stay on its server connection. The zero value is no reason.
type Pin struct {
	// Text is for people. It may name a routine or a variable.
	Text string
	kind pinKind
}

// pinKind groups the reasons whose texts have names from the client's SQL.
type pinKind uint8

const (
	pinPlain       pinKind = iota // the text is its own label
	pinHiddenCode                 // the text names a routine or a statement
	pinUnreadValue                // the text names a variable
)

// Label leaves the names of routines and variables out, so that a metric can count sessions by it.
func (p Pin) Label() string {
	switch p.kind {
	case pinHiddenCode:
		return "it has run a routine, a trigger or dynamic SQL"
	case pinUnreadValue:
		return "the value of a variable could not be read"
	default:
		return p.Text
	}
}

// hiddenCodePin blames the hidden code that the session has run. clause says what came of it.
func (s *State) hiddenCodePin(clause string) Pin {
	return Pin{"it has run " + s.unseen + ", " + clause, pinHiddenCode}
}

// unreadValuePin blames a variable whose value the proxy lacks.
func unreadValuePin(key, problem string) Pin {
	return Pin{"the value of " + key + " " + problem, pinUnreadValue}
}

// pin is addPin for a text that is its own label.
func (s *State) pin(text string) { s.addPin(Pin{Text: text}) }

// addPin makes the session unmovable until its next reset.
func (s *State) addPin(p Pin) {
	if s.pins == nil {
		s.pins = make(map[string]pinKind)
	}
	s.pins[p.Text] = p.kind
}
