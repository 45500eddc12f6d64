package fsm

import (
	"fmt"
	"strings"

	"github.com/hashicorp/go-memdb"
)

// Names of the tables.
const (
	tableMeta     = "meta"
	tableMembers  = "members"
	tableProxies  = "proxies"
	tableAgents   = "agents"
	tableConfigs  = "configs"
	tableGroups   = "hostgroups"
	tableSwitches = "switches"
	tableVotes    = "votes"
	tableSections = "sections"
	tableSessions = "sessions"
	tableMortals  = "mortals"

	tableServices  = "services"
	tableNodes     = "nodes"
	tableClients   = "clients"
	tableTunnelIDs = "tunnelids"
	tableTransfers = "transfers"

	tableAbsences = "absences"
	tableTasks    = "tasks"
	tableNotices  = "notices"
	tableEvents   = "events"

	tableVerifications = "verifications"
	tableRestarts      = "rolling restarts"

	tableIncidents = "incidents"
	tableMessages  = "messages"

	tableTrust       = "trust"
	tableCredentials = "credentials"
	tableJoinTokens  = "join tokens"
	tableSecrets     = "secrets"

	tableMonitorProxies = "monitor proxies"
	tableMonitorHosts   = "monitor hosts"
	tableMonitorItems   = "monitor items"
	tableMonitorMacros  = "monitor macros"
	tableMonitorRules   = "monitor rules"
	tableMonitorTasks   = "monitor tasks"
	tableRegistrations  = "monitor registrations"
	tableDiscoveries    = "monitor discoveries"
)

// releasedTables are in every snapshot. Higher tables are omitted while empty, so that older
// programs produce the same bytes.
const releasedTables = 11

// table is one table: its number in snapshots (append-only), its name, a new
// empty row, and the key of a row.
type table struct {
	number uint8
	name   string
	row    func() any
	key    func(row any) []byte
}

// tables in the order of their numbers.
var tables = []table{
	{1, tableMeta, func() any { return new(meta) }, func(any) []byte { return []byte{0} }},
	{2, tableMembers, func() any { return new(Member) }, func(r any) []byte { return key(r.(*Member).ID) }},
	{3, tableProxies, func() any { return new(Proxy) }, func(r any) []byte { return key(r.(*Proxy).Cluster, r.(*Proxy).ID) }},
	{4, tableAgents, func() any { return new(Agent) }, func(r any) []byte { return key(r.(*Agent).Address) }},
	{5, tableConfigs, func() any { return new(Config) }, func(r any) []byte { return append(key(r.(*Config).Cluster), number(r.(*Config).Number)...) }},
	{6, tableGroups, func() any { return new(HostGroup) }, func(r any) []byte { return key(r.(*HostGroup).Name) }},
	{7, tableSwitches, func() any { return new(Switch) }, func(r any) []byte { return key(r.(*Switch).ID) }},
	{8, tableVotes, func() any { return new(Vote) }, func(r any) []byte { return key(r.(*Vote).Switch, r.(*Vote).Proxy) }},
	{9, tableSections, func() any { return new(Section) }, func(r any) []byte { return key(r.(*Section).ID, r.(*Section).Section) }},
	{10, tableSessions, func() any { return new(Session) }, func(r any) []byte { return key(r.(*Session).ID) }},
	{11, tableMortals, func() any { return new(mortal) }, func(r any) []byte { return key(r.(*mortal).ID, r.(*mortal).Section) }},
	{12, tableServices, func() any { return new(Service) }, func(r any) []byte { return key(r.(*Service).Name) }},
	{13, tableNodes, func() any { return new(Node) }, func(r any) []byte { return key(r.(*Node).ID) }},
	{14, tableClients, func() any { return new(Client) }, func(r any) []byte { return key(r.(*Client).ID) }},
	{15, tableTunnelIDs, func() any { return new(tunnelID) }, func(r any) []byte { return key(r.(*tunnelID).ID) }},
	{16, tableTransfers, func() any { return new(Transfer) }, func(r any) []byte { return key(r.(*Transfer).ID) }},
	{17, tableTasks, func() any { return new(Task) }, func(r any) []byte { return r.(*Task).Key.bytes() }},
	{18, tableMonitorProxies, func() any { return new(MonitorProxy) }, func(r any) []byte { return r.(*MonitorProxy).key() }},
	{19, tableMonitorHosts, func() any { return new(MonitorHost) }, func(r any) []byte { return r.(*MonitorHost).key() }},
	{20, tableMonitorItems, func() any { return new(MonitorItem) }, func(r any) []byte { return r.(*MonitorItem).key() }},
	{21, tableMonitorMacros, func() any { return new(MonitorMacro) }, func(r any) []byte { return r.(*MonitorMacro).key() }},
	{22, tableMonitorRules, func() any { return new(MonitorRule) }, func(r any) []byte { return r.(*MonitorRule).key() }},
	{23, tableMonitorTasks, func() any { return new(MonitorTask) }, func(r any) []byte { return r.(*MonitorTask).key() }},
	{24, tableRegistrations, func() any { return new(Registration) }, func(r any) []byte { return r.(*Registration).key() }},
	{25, tableDiscoveries, func() any { return new(Discovery) }, func(r any) []byte { return r.(*Discovery).key() }},
	{26, tableNotices, func() any { return new(Notice) }, func(r any) []byte { return r.(*Notice).Key.bytes() }},
	{27, tableEvents, func() any { return new(Event) }, func(r any) []byte { return eventKey(r.(*Event).Cause.Kind, r.(*Event).Seq) }},
	{28, tableTrust, func() any { return new(Trust) }, func(any) []byte { return []byte{0} }},
	{29, tableCredentials, func() any { return new(Credential) }, func(r any) []byte { return key(r.(*Credential).Key) }},
	{30, tableJoinTokens, func() any { return new(JoinToken) }, func(r any) []byte { return key(r.(*JoinToken).Digest) }},
	{31, tableSecrets, func() any { return new(Secret) }, func(r any) []byte { return key(r.(*Secret).Name) }},
	{32, tableVerifications, func() any { return new(Verification) }, func(r any) []byte { return key(r.(*Verification).Group) }},
	{33, tableIncidents, func() any { return new(Incident) }, func(r any) []byte { return key(r.(*Incident).ID) }},
	{34, tableMessages, func() any { return new(Message) }, func(r any) []byte { return number(r.(*Message).Number) }},
	{35, tableAbsences, func() any { return new(absences) }, func(any) []byte { return []byte{0} }},
	{36, tableRestarts, func() any { return new(RollingRestart) }, func(r any) []byte { return key(r.(*RollingRestart).Group) }},
}

// Names of the secondary indexes.
const (
	byNumber     = "number"
	byInterface  = "interface"
	byProxy      = "proxy"
	byDatasource = "datasource"
	byListener   = "listener"
	byTarget     = "target"
	byOldPrimary = "old-primary"
)

// secondary lists further unique keys of tables. Snapshots do not hold them.
var secondary = []struct {
	table, index string
	key          func(row any) []byte
}{
	{tableSwitches, byOldPrimary, func(r any) []byte { s := r.(*Switch); return key(s.FromAddress, s.Kind, s.ID) }},
	{tableTransfers, byListener, func(r any) []byte { t := r.(*Transfer); return key(t.ListenClient, t.Claim, t.ID) }},
	{tableTransfers, byTarget, func(r any) []byte { return key(r.(*Transfer).TargetClient, r.(*Transfer).ID) }},
	{tableEvents, byNumber, func(r any) []byte { return number(r.(*Event).Number) }},
	{tableMonitorHosts, byNumber, func(r any) []byte { return number(r.(*MonitorHost).ID) }},
	{tableMonitorHosts, byInterface, func(r any) []byte { return number(r.(*MonitorHost).InterfaceID) }},
	{tableMonitorHosts, byProxy, func(r any) []byte { return key(r.(*MonitorHost).Proxy, r.(*MonitorHost).Name) }},
	{tableMonitorHosts, byDatasource, func(r any) []byte { return key(r.(*MonitorHost).Datasource, r.(*MonitorHost).Name) }},
	{tableMonitorItems, byNumber, func(r any) []byte { return number(r.(*MonitorItem).ID) }},
	{tableMonitorMacros, byNumber, func(r any) []byte { return number(r.(*MonitorMacro).ID) }},
	{tableMonitorRules, byNumber, func(r any) []byte { return number(r.(*MonitorRule).ID) }},
	{tableMonitorTasks, byProxy, func(r any) []byte { k := r.(*MonitorTask); return append(key(k.Proxy, k.State), k.key()...) }},
}

// key joins parts unambiguously and preserves their order. 00 becomes 00 FF, and each part ends
// with 00 01. Parts may hold any bytes, and may be empty.
func key(parts ...string) []byte {
	size := 0
	for _, p := range parts {
		size += len(p) + 2
	}
	k := make([]byte, 0, size)
	for _, p := range parts {
		for {
			zero := strings.IndexByte(p, 0)
			if zero < 0 {
				break
			}
			k = append(append(k, p[:zero+1]...), 0xff)
			p = p[zero+1:]
		}
		k = append(append(k, p...), 0, 1)
	}
	return k
}

// number is a key part that sorts as the number does.
func number(n uint64) []byte {
	k := make([]byte, 8)
	for i := range k {
		k[i] = byte(n >> (56 - 8*i))
	}
	return k
}

// indexer gives memdb the key of a row; queries pass the finished key.
type indexer struct{ key func(row any) []byte }

var _ memdb.SingleIndexer = indexer{}
var _ memdb.PrefixIndexer = indexer{}

// FromObject is the key of a row.
func (x indexer) FromObject(row any) (bool, []byte, error) { return true, x.key(row), nil }

// FromArgs passes a finished key on.
func (x indexer) FromArgs(args ...any) ([]byte, error) {
	if len(args) != 1 {
		return nil, fmt.Errorf("fsm: %d arguments for an index, want 1", len(args))
	}
	k, ok := args[0].([]byte)
	if !ok {
		return nil, fmt.Errorf("fsm: a key of type %T", args[0])
	}
	return k, nil
}

// PrefixFromArgs passes a finished prefix on.
func (x indexer) PrefixFromArgs(args ...any) ([]byte, error) { return x.FromArgs(args...) }

// database holds all tables. Sections have their own tree, because they are many and change often.
type database struct {
	db        *memdb.MemDB
	sections  sectionTree
	transfers int // rows of that table, which memdb cannot count without a scan
}

// snapshot returns a view that later writes do not change.
func (d database) snapshot() database {
	d.db = d.db.Snapshot()
	return d
}

// newDatabase returns an empty database. It uses a memdb snapshot, because snapshots skip the
// tracking for watch channels. Those channels are unused, and would slow every write and restore.
func newDatabase() database {
	schema := &memdb.DBSchema{Tables: map[string]*memdb.TableSchema{}}
	for _, t := range tables {
		if t.name == tableSections {
			continue
		}
		schema.Tables[t.name] = &memdb.TableSchema{
			Name:    t.name,
			Indexes: map[string]*memdb.IndexSchema{"id": {Name: "id", Unique: true, Indexer: indexer{t.key}}},
		}
	}
	for _, s := range secondary {
		schema.Tables[s.table].Indexes[s.index] = &memdb.IndexSchema{Name: s.index, Unique: true, Indexer: indexer{s.key}}
	}
	db, err := memdb.NewMemDB(schema)
	if err != nil {
		panic(fmt.Sprintf("fsm: schema: %v", err))
	}
	return database{db: db.Snapshot()}
}
