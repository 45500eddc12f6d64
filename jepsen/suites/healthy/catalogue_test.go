package healthy

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/finding"
)

// use is something that only one entry of a run may use.
type use int

const (
	// outage stops a process, a link or replication, so that a later action might not be possible. Such an entry comes last.
	outage use = 1 << iota
	// spare is the host without a role.
	spare
	// choice decides who acknowledges or who is promoted.
	choice
	// lastMoment is the time just before the primary's death.
	lastMoment
	// history is the primary's binary log from its beginning.
	history
	// startup stops a daemon, or would keep a stopped daemon from starting.
	startup
	// sound is a site without another harmful action.
	sound
)

// entry is one action or oddity.
type entry struct {
	name string
	// kinds are the kinds of finding that may report the action. An entry without any is harmless: status must stay at 0.
	kinds []string
	uses  use
	// open marks an entry about the tokens, which only an open fleet uses.
	open bool
	// only is the flavour that knows the action. Empty: both.
	only string
	// do applies the action, and returns once the action has had its effect. r is a replica.
	do func(s *site, r *server) effect
}

// effect is what an action leaves for the rest of the run. Every member is optional.
type effect struct {
	sequel string // a kind of finding that may remain after the typed remedy, and asks for undo
	// subject is what the finding must name. The default is the address of the replica.
	subject string
	// undo stands in for a remedy that no command can carry out. Without undo, the finding's commands must do.
	undo func()
	// advice is what the remedy's text must say for undo to follow a command that did not help.
	advice string
	// beforeDeath runs when status has exited with 0, at the last moment.
	beforeDeath func()
	// afterDeath runs when the primary is dead.
	afterDeath func()
	// afterFailover runs when clients write to the new primary.
	afterFailover func(promoted *server)
}

var catalogue = slices.Concat(accountEntries, diskEntries, settingEntries, replicaEntries, daemonEntries, linkEntries, roleEntries, routineEntries,
	onlyMySQL(mysqlHarms), onlyMySQL(mysqlOddities))

func named(name string) *entry {
	if i := slices.IndexFunc(catalogue, func(e *entry) bool { return e.name == name }); i >= 0 {
		return catalogue[i]
	}
	return nil
}

func (e *entry) harmless() bool { return len(e.kinds) == 0 }

// turn orders a run's entries: the harmless ones first, and an outage last among its like.
func (e *entry) turn() (turn int) {
	if !e.harmless() {
		turn += 2
	}
	if e.uses&outage != 0 {
		turn++
	}
	return turn
}

func kinds(list ...string) []string { return list }

func TestCatalogue(t *testing.T) {
	harmless := 0
	for _, e := range catalogue {
		if named(e.name) != e {
			t.Errorf("two entries are called %s", e.name)
		}
		for _, kind := range e.kinds {
			if !slices.Contains(finding.Kinds(), finding.Kind(kind)) {
				t.Errorf("%s expects the kind %s, which no finding has", e.name, kind)
			}
		}
		if e.harmless() {
			harmless++
		}
	}
	if len(catalogue) < 40 || 3*harmless < len(catalogue) {
		t.Errorf("%d of %d entries are harmless: want at least 40 entries, and a third harmless", harmless, len(catalogue))
	}
}
