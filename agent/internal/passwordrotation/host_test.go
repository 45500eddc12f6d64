package passwordrotation

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

var errKilled = errors.New("killed")

// machine is a host's files and server. Its agent is killed after a number of changes.
type machine struct {
	t                          *testing.T
	dir                        string
	readOnlyFiles              bool
	agent, replication, source string
	accepts                    []string
	changesLeft                int
}

func (m *machine) inUse() (agent, replication string, _ error) {
	stored, err := Read(m.dir)
	if stored.Agent != "" {
		return stored.Agent, stored.Replication, err
	}
	return m.agent, m.replication, err
}

func (m *machine) changed() error {
	agent, replication, err := m.inUse()
	for _, password := range []string{agent, replication, m.source} {
		if err != nil || !slices.Contains(m.accepts, password) {
			m.t.Errorf("the server refuses %s, which is in use (%v)", password, err)
		}
	}
	m.changesLeft--
	if m.changesLeft == 0 {
		return errKilled
	}
	return nil
}

func (m *machine) start() *Host {
	h := &Host{Dir: m.dir, InUse: m.inUse}
	h.Alter = func(_ context.Context, o api.PasswordOrder) error {
		if o.Step == api.PasswordsDiscard {
			m.accepts = nil
		}
		m.accepts = append(m.accepts, o.Agent, o.Replication)
		return m.changed()
	}
	h.Reconnect = func(context.Context) (err error) {
		_, m.source, err = m.inUse()
		return errors.Join(err, m.changed())
	}
	if !m.readOnlyFiles {
		h.Replace = func(agent, replication string) error {
			m.agent = agent
			if err := m.changed(); err != nil {
				return err
			}
			m.replication = replication
			return m.changed()
		}
	}
	if err := h.Open(); err != nil {
		m.t.Fatal(err)
	}
	return h
}

func TestKilledAfterEachChange(t *testing.T) {
	order := api.PasswordOrder{Generation: 7, Step: api.PasswordsDiscard, Agent: "a2", Replication: "r2", Probe: "p2"}
	for readOnly, changes := range map[bool]int{false: 5, true: 3} {
		for n := range changes {
			m := &machine{t, t.TempDir(), readOnly, "a1", "r1", "r1", []string{"a1", "r1"}, n + 1}
			if err := m.start().Obey(t.Context(), order); !errors.Is(err, errKilled) {
				t.Fatalf("change %d: %v", n, err)
			}
			err := m.start().Obey(t.Context(), order)
			if err != nil || m.start().Report().Generation != 7 || !slices.Equal(m.accepts, []string{"a2", "r2"}) {
				t.Errorf("after change %d: %v, %+v", n, err, m)
			}
		}
	}
}

func TestWrongOrdersChangeNothing(t *testing.T) {
	m := &machine{t, t.TempDir(), false, "a", "r", "r", []string{"a", "r"}, -1}
	order := func(generation int64, step api.PasswordStep, password string) error {
		return m.start().Obey(t.Context(), api.PasswordOrder{Generation: generation, Step: step, Agent: password, Replication: "r", Probe: "p"})
	}
	if err := order(7, api.PasswordsDiscard, "a"); err != nil {
		t.Fatal(err)
	}
	errs := []error{order(6, api.PasswordsDiscard, "older"), order(7, api.PasswordsDiscard, "other"), order(8, api.PasswordsDiscard, ""), order(8, "later", "b")}
	if slices.Contains(errs, nil) || !slices.Equal(m.accepts, []string{"a", "r"}) {
		t.Errorf("%v; the server accepts %v", errs, m.accepts)
	}
}
