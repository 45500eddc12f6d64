package fsm

// restorationLevel is the feature level of a Restoration.
const restorationLevel = 23

// The stages of a Restoration. The empty stage means that there is none.
const (
	RestoreUndecided = "undecided" // the keepers may serve the saved fleet, or a copy of it
	RestoreRebuilt   = "rebuilt"   // an operator has named a primary, and no host of the saved fleet had reported
	RestoreAdopted   = "adopted"   // the rebuilt site replaces the saved fleet, which may still have the service address
)

// Restoration is how far keepers from a saved snapshot are from taking the saved fleet's place. That fleet may still run.
type Restoration struct {
	Stage string
	Hosts []SavedHost // only in RestoreUndecided
}

// SavedHost is an agent of the saved fleet, or a proxy if that fleet had no agent.
type SavedHost struct {
	Address  string
	ServerID string // empty: unknown
	Proxy    bool
}

// RestorationOf returns that of a state.
func RestorationOf(s *State) Restoration { return s.meta().Restoration }

// Suspended reports whether the fleet must touch nothing outside itself.
func Suspended(s *State) bool {
	stage := RestorationOf(s).Stage
	return stage == RestoreUndecided || stage == RestoreRebuilt
}

// Suspend returns the state with which keepers begin from a saved one. It raises the feature level, so that no keeper can join
// that would ignore the suspension. A state without host groups has no backups, and stays as it is.
func Suspend(saved *State) (*State, error) {
	if Suspended(saved) || len(saved.Groups()) == 0 {
		return saved, nil
	}
	t := saved.snapshot().begin(saved.index, saved.term)
	defer func() { t.Abort() }()
	m := t.meta()
	m.Feature = max(m.Feature, restorationLevel)
	m.Restoration = Restoration{Stage: RestoreUndecided, Hosts: t.savedHosts()}
	t.put(tableMeta, &m)
	if t.err != nil {
		return nil, t.err
	}
	return &State{database: t.commit(), index: saved.index, term: saved.term}, nil
}

// maxSavedHosts bounds the row. One host that reports is enough.
const maxSavedHosts = 256

func (t *txn) savedHosts() (hosts []SavedHost) {
	for _, g := range all[HostGroup](t.Txn, tableGroups, nil) {
		for _, address := range g.Datasources {
			if a := first[Agent](t.Txn, tableAgents, key(address)); a != nil && !g.Removed {
				hosts = append(hosts, SavedHost{Address: address, ServerID: a.ServerID})
			}
		}
	}
	if len(hosts) == 0 {
		for _, p := range all[Proxy](t.Txn, tableProxies, nil) {
			hosts = append(hosts, SavedHost{Address: p.Address, Proxy: true})
		}
	}
	return hosts[:min(len(hosts), maxSavedHosts)]
}

// AdvanceRestoration adopts a rebuilt site, or ends the Restoration, if its stage is still From.
type AdvanceRestoration struct {
	From, To string
	Note     string // for the event log; empty: no event
}

func (*AdvanceRestoration) commandType() Type { return typeAdvanceRestoration }

func (c *AdvanceRestoration) apply(t *txn) ([]byte, *Refusal) {
	adopts := c.To == RestoreAdopted && (c.From == RestoreUndecided || c.From == RestoreRebuilt)
	ends := c.To == "" && (c.From == RestoreUndecided || c.From == RestoreAdopted)
	switch {
	case !adopts && !ends:
		return nil, refuse(CodeBadRequest, "restored keepers cannot go from the stage %.64q to %.64q", c.From, c.To)
	case t.meta().Restoration.Stage != c.From:
		return nil, refuse(CodeNotReady, "the stage of the restored keepers has just changed: try again")
	case adopts:
		t.decideRebuilt()
	}
	t.setRestoration(c.To)
	return nil, nil
}

func (t *txn) setRestoration(stage string) {
	m := t.meta()
	m.Restoration = Restoration{Stage: stage}
	t.put(tableMeta, &m)
}

// decideRebuilt makes undecided keepers forget what belongs to the saved fleet for good. A second site goes, because the restored
// data may be older than that site's, whatever the saved roles say.
func (t *txn) decideRebuilt() {
	if t.meta().Restoration.Stage != RestoreUndecided {
		return
	}
	t.setRestoration(RestoreRebuilt)
	dropAll[Message](t, tableMessages, nil)
	for _, old := range all[Agent](t.Txn, tableAgents, nil) {
		a := *old
		a.Listen = "" // an agent of this site registers its own again
		t.put(tableAgents, &a)
	}
	for _, old := range all[HostGroup](t.Txn, tableGroups, nil) {
		if !old.Site.Tied() {
			continue
		}
		g := *old
		if g.Site.Paired() { // otherwise a standby would follow the source that the pair has left
			g.Site.Outside = SiteOutside{}
		}
		g.Site.Peer, g.Site.Reached, g.Site.Move = SitePeer{}, SiteAddresses{}, SiteMove{}
		g.Site.Invited, g.Site.Yielded = 0, false
		g.Site.Revision++
		t.put(tableGroups, &g)
	}
}
