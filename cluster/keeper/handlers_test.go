package keeper

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
)

// requestSpec is who may send a request, and a body that is well formed; every member
// of it is needed, except those in optional.
type requestSpec struct {
	roles    []string // nil: all
	body     string
	optional []string
	proved   bool // a plain caller is refused before its body is read
}

var (
	operator = []string{api.RoleOperator}
	keepers  = []string{api.RoleKeeper}
	proxies  = []string{api.RoleProxy}
	nodes    = []string{api.RoleNode}
	storers  = []string{api.RoleOperator, api.RoleKeeper, api.RoleAgent, api.RoleClient}
)

// requestSpecs are all requests that keepers answer, except SectionForward, whose
// body is op 0's, and Watch, whose answer does not end.
var requestSpecs = map[string]requestSpec{
	api.ConfigFetch:              {roles: []string{api.RoleProxy, api.RoleOperator}, body: `{"clusterName":"x"}`, optional: []string{"clusterName"}},
	api.ProxyRegister:            {roles: proxies, body: `{"clusterName":"other","address":"a","version":"v"}`, optional: []string{"clusterName", "address", "version"}},
	api.ProxyUnregister:          {roles: proxies, body: `{"reason":"r","force":false}`, optional: []string{"force"}},
	api.ClusterDatasourcesSwitch: {roles: []string{api.RoleProxy, api.RoleOperator}, body: `{"hostGroup":"g","fromIndex":0,"toIndex":1,"reason":"r"}`},
	api.ProxyHeartbeat: {roles: proxies, body: `{"status":"lost","clusterName":"c","address":"a","systemInfo":{},"confVersion":"1.0.0","seq":1,"stamps":{}}`,
		optional: []string{"clusterName", "address", "systemInfo", "confVersion", "seq", "stamps"}},
	api.AgentHeartbeat: {roles: []string{api.RoleAgent}, body: `{"address":"elsewhere:1","mysql":{},"systemInfo":{},"seq":1,"readOnly":true}`,
		optional: []string{"mysql", "systemInfo", "seq", "readOnly"}},
	api.ClientKill:         {roles: proxies, body: `{"id":1879048193,"query":true,"user":"app"}`, optional: []string{"query"}},
	api.FleetResume:        {roles: operator, body: `{}`},
	api.GroupThaw:          {roles: operator, body: `{"hostGroup":"g","primary":"a:1","reason":"r","apply":true}`, optional: []string{"reason", "apply"}},
	api.CloneStart:         {roles: operator, body: `{"address":"a:1","donor":"b:1","force":true}`, optional: []string{"donor", "force"}},
	api.RestartPlan:        {roles: operator, body: `{"hostGroup":"g","reach":"0-1-2"}`, optional: []string{"reach"}},
	api.RestartStart:       {roles: operator, body: `{"id":"i","address":"a:1","allowLast":true}`, optional: []string{"allowLast"}},
	api.WorkList:           {roles: operator, body: `{}`},
	api.GroupRestart:       {roles: operator, body: `{"hostGroup":"g","reason":"r","waitMs":1}`},
	api.GroupRestartShow:   {roles: operator, body: `{"hostGroup":"g"}`},
	api.BackupCancel:       {roles: operator, body: `{"hostGroup":"g"}`},
	api.GroupRestartCancel: {roles: operator, body: `{"hostGroup":"g"}`},
	api.ServerErrorLog:     {roles: operator, body: `{"address":"a:1"}`},
	api.ServerVariables:    {roles: operator, body: `{"address":"a:1"}`},
	api.DebugRelay:         {roles: operator, body: `{"role":"agent","name":"a:1"}`},
	api.CloneCancel:        {roles: operator, body: `{"address":"a:1"}`},
	api.ServerRepair:       {roles: operator, body: `{"id":"i","address":"a:1","kind":"rebuilt"}`},
	api.BackupExpiry:       {roles: operator, body: `{"hostGroup":"g","storage":"/b"}`},
	api.BackupCheck:        {roles: operator, body: `{"hostGroup":"g","storage":"/b"}`},
	api.SettingsShow:       {roles: operator, body: `{"hostGroup":"g"}`},
	api.SettingsTry:        {roles: operator, body: `{"hostGroup":"g"}`},
	api.BackupCreate:       {roles: operator, body: `{"hostGroup":"g","address":"a:1"}`, optional: []string{"address"}},
	api.TaskList:           {roles: operator, body: `{"kind":"clone"}`, optional: []string{"kind"}},
	api.AdoptGTIDs:         {roles: []string{api.RoleAgent}, body: `{"gtids":"aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1"}`},
	api.DonorPermit:        {roles: []string{api.RoleAgent}, body: `{"id":"i","recipient":"x:1"}`},
	api.ClonePermit:        {roles: []string{api.RoleAgent}, body: `{"id":"i","swap":true}`, optional: []string{"swap"}},
	api.BinlogNeeds:        {roles: []string{api.RoleAgent}, body: `{}`},
	api.ClusterView:        {roles: operator, body: `{}`},
	api.MemberList:         {roles: operator, body: `{}`},
	api.MemberRemove:       {roles: operator, body: `{"member":"k9"}`},
	api.LeaderTransfer:     {roles: operator, body: `{"to":"k9"}`, optional: []string{"to"}},
	api.ConfigPush:         {roles: operator, body: `{"content":"x","comment":"c","edit":true,"expect":"e","waitMs":1}`, optional: []string{"comment", "edit", "expect", "waitMs"}},
	api.ConfigList:         {roles: operator, body: `{"cluster":"c","limit":1,"cursor":""}`, optional: []string{"cluster", "limit", "cursor"}},
	api.ConfigShow:         {roles: operator, body: `{"cluster":"c","configId":"1.0.0"}`, optional: []string{"cluster", "configId"}},
	api.ConfigRollback:     {roles: operator, body: `{"cluster":"c","configId":"1.0.0"}`, optional: []string{"cluster", "configId"}},
	api.GroupMaintenance:   {roles: operator, body: `{"hostGroup":"g","on":true,"reason":"r","forMs":1}`, optional: []string{"reason", "forMs"}},
	api.BrakeSet:           {roles: operator, body: `{"on":false,"reason":"r"}`, optional: []string{"reason"}},
	api.SwitchAck:          {roles: operator, body: `{"id":"orders-99","reason":"r"}`, optional: []string{"reason"}},
	api.SwitchDryRun:       {roles: operator, body: `{"hostGroup":"g","toIndex":1,"reason":"r"}`},

	api.ProxyDigests:     {roles: operator, body: `{"proxy":"p","from":1}`, optional: []string{"from"}},
	api.ProxySessions:    {roles: operator, body: `{"proxy":"p","after":1}`, optional: []string{"after"}},
	api.LockList:         {roles: operator, body: `{}`},
	api.ProxySessionKill: {roles: operator, body: `{"proxy":"p","id":1,"user":"app"}`},

	api.EventList:   {roles: operator, body: `{"after":"0-0","last":1,"kinds":["change"]}`, optional: []string{"after", "last", "kinds"}},
	api.EventStart:  {roles: operator, body: `{}`},
	api.StopNotice:  {roles: []string{api.RoleKeeper, api.RoleProxy, api.RoleAgent}, body: `{}`},
	api.EventReport: {roles: []string{api.RoleKeeper, api.RoleAgent}, body: `{"events":[]}`},

	api.RewindPlan:  {roles: operator, body: `{"hostGroup":"g","target":{"toGtid":"0-1-2"},"address":"a:1"}`, optional: []string{"address"}},
	api.RewindStart: {roles: operator, body: `{"hostGroup":"g","target":{"toGtid":"0-1-2"},"address":"a:1"}`, optional: []string{"address"}},
	api.RewindShow:  {roles: operator, body: `{"hostGroup":"g"}`},
	api.RewindAbort: {roles: operator, body: `{"hostGroup":"g","reason":"r"}`},

	api.SiteInvite:  {roles: operator, proved: true, body: `{}`},
	api.SiteFollow:  {roles: operator, proved: true, body: `{}`},
	api.SitePromote: {roles: operator, proved: true, body: `{}`},
	api.SiteReturn:  {roles: operator, proved: true, body: `{}`},
	api.SiteForget:  {roles: operator, proved: true, body: `{}`},
	api.SiteCall:    {proved: true, body: `{}`},

	api.VerifyStart:  {roles: operator, body: `{"hostGroup":"g"}`},
	api.VerifyCancel: {roles: operator, body: `{"hostGroup":"g"}`},
	api.VerifyShow:   {roles: operator, body: `{"hostGroup":"g"}`},

	api.GroupList:       {roles: operator, body: `{"name":"g","limit":1}`, optional: []string{"name", "limit"}},
	api.ProxyList:       {roles: operator, body: `{"limit":1}`, optional: []string{"limit"}},
	api.AddressTry:      {roles: operator, body: `{"cluster":"c","address":"10.0.0.100:6033"}`},
	api.ProxyActivate:   {roles: operator, body: `{"id":"p","reason":"r"}`, optional: []string{"reason"}},
	api.ProxyDrop:       {roles: operator, body: `{"id":"p","reason":"r","force":true}`, optional: []string{"reason", "force"}},
	api.AgentList:       {roles: operator, body: `{"limit":1}`, optional: []string{"limit"}},
	api.AgentLoad:       {roles: operator, body: `{"address":"a"}`},
	api.AgentBinlog:     {roles: operator, body: `{"address":"a","role":"master"}`, optional: []string{"role"}},
	api.AgentStateFetch: {roles: operator, body: `{"address":"a"}`},
	api.SectionGet:      {roles: storers, body: `{"id":"YQ==","section":"Yg=="}`},
	api.SectionPut:      {roles: storers, body: `{"id":"YQ==","section":"Yg==","data":"Yw==","version":0}`, optional: []string{"data", "version"}},
	api.SectionList:     {roles: storers, body: `{"prefix":"YQ==","data":true,"limit":1}`, optional: []string{"prefix", "data", "limit"}},
	api.SectionUpdate:   {roles: storers, body: `{"changes":[{"do":"check","id":"YQ==","section":"Yg=="}]}`},
	api.SwitchStart:     {roles: operator, body: `{"hostGroup":"g","fromIndex":0,"toIndex":1,"reason":"r"}`, optional: []string{"fromIndex"}},
	api.SwitchList:      {roles: operator, body: `{"hostGroup":"g","limit":1}`, optional: []string{"hostGroup", "limit"}},
	api.SwitchShow:      {roles: operator, body: `{"id":"s"}`},
	api.SwitchAbort:     {roles: operator, body: `{"id":"s","reason":"r"}`},
	api.GroupHandsOff:   {roles: operator, body: `{"hostGroup":"g","address":"a:1"}`},
	api.GroupWriteAlone: {roles: operator, body: `{"hostGroup":"g"}`},
	api.GroupRelaxZones: {roles: operator, body: `{"hostGroup":"g"}`},
	api.GroupReopen:     {roles: operator, body: `{"hostGroup":"g","reason":"r"}`},
	api.ReplicaDrop:     {roles: operator, body: `{"hostGroup":"g","address":"a:1","reason":"r"}`},
	api.SnapshotSave:    {roles: operator, body: `{}`},
	api.NodeStatus:      {body: `{}`},
	api.KeeperDiscover:  {roles: keepers, body: `{"memberId":"m","name":"n","expect":3}`, optional: []string{"name", "expect"}},
	api.KeeperRehearsal: {roles: keepers, body: `{}`},
	api.KeeperStamps:    {roles: keepers, body: `{}`},
	api.KeeperJoin:      {roles: keepers, body: `{"memberId":"m","address":"a","name":"n"}`, optional: []string{"name"}},

	api.DirectoryFetch:      {roles: nodes, body: `{"wait":false}`, optional: []string{"wait"}},
	api.TunnelNodeOnline:    {roles: nodes, body: `{"nodeId":"x","connectionId":"x","serviceAddr":"a:1","fingerprint":"x"}`},
	api.TunnelNodeHeartbeat: {roles: nodes, body: `{"nodeId":"x","connectionId":"x"}`},
	api.TunnelNodeOffline:   {roles: nodes, body: `{"nodeId":"x","connectionId":"x"}`},
	api.TunnelRegister:      {roles: nodes, body: `{"clientId":"x","tunnelId":"x","tokenDigest":` + digest + `,"authCodeDigest":` + digest + `}`},
	api.TunnelLogin:         {roles: nodes, body: `{"clientId":"x","connectionId":"x","node":{},"tokenDigest":` + digest + `}`},
	api.TunnelLogout:        {roles: nodes, body: `{"clientId":"x","connectionId":"x"}`},
	api.TunnelConnect:       {roles: nodes, body: `{"nodeId":"x","tunnelId":"x","proof":"eA=="}`},
	api.TunnelTokenSet:      {roles: nodes, body: `{"clientId":"x","connectionId":"x","tokenDigest":` + digest + `}`},
	api.ServiceList:         {roles: operator, body: `{"limit":1}`, optional: []string{"limit"}},
	api.ServicePut:          {roles: operator, body: `{"name":"x","hosts":[{"field":"f","host":"h","service":"1"}]}`},
	api.ServiceDelete:       {roles: operator, body: `{"name":"x"}`},
	api.ServiceTokenAdd:     {roles: operator, body: `{"name":"x","digest":` + digest + `}`},
	api.ServiceTokenRevoke:  {roles: operator, body: `{"name":"x","id":"x"}`},
	api.TunnelNodeList:      {roles: operator, body: `{}`},
	api.TunnelNodeDrain:     {roles: operator, body: `{"nodeId":"x","on":true}`},
	api.TunnelNodeRemove:    {roles: operator, body: `{"nodeId":"x"}`},
	api.TunnelClientList:    {roles: operator, body: `{"limit":1}`, optional: []string{"limit"}},
	api.TunnelClientShow:    {roles: operator, body: `{"client":"x"}`},
	api.TunnelClientKick:    {roles: operator, body: `{"client":"x"}`},
	api.TunnelClientDelete:  {roles: operator, body: `{"client":"x"}`},
	api.TunnelClientRotate:  {roles: operator, body: `{"client":"x"}`},
	api.TunnelClientPrune:   {roles: operator, body: `{"offlineMs":1}`},
	api.TransferList:        {roles: operator, body: `{"limit":1}`, optional: []string{"limit"}},
	api.TransferAdd:         {roles: operator, body: `{"kind":"http","listenAddr":"a.test","targetTunnelId":"x","targetAddr":"a:1","authCodeDigest":` + digest + `}`},
	api.ListenerReport:      {roles: nodes, body: `{"nodeId":"x","connectionId":"x"}`},
	api.ListenerList:        {roles: operator, body: `{"transfers":["x"]}`},
	api.TransferDelete:      {roles: operator, body: `{"id":"x"}`},

	api.MonitorPut:      {roles: operator, body: `{"proxies":[{"name":"x"}]}`},
	api.MonitorRemove:   {roles: operator, body: `{"kind":"host","name":"x"}`},
	api.MonitorList:     {roles: operator, body: `{"kind":"host"}`},
	api.MonitorTaskRun:  {roles: operator, body: `{"host":"x","key":"x"}`},
	api.MonitorUpstream: {roles: operator, body: `{"speaks":"7.0","server":"7.4"}`, optional: []string{"server"}},
	api.MonitorIndex:    {roles: keepers, body: `{}`},
	api.MonitorReport:   {roles: keepers, body: `{"Proxy":"x"}`},
	api.MonitorClaim:    {roles: keepers, body: `{"Proxy":"x"}`},
	api.MonitorContacts: {roles: keepers, body: `{}`},
	api.TrendsRead:      {roles: operator, body: `{"hostGroup":"orders","seconds":60}`},
	api.TrendsReplica:   {roles: keepers, body: `{}`},
	api.HistoryRead:     {roles: operator, body: `{"itemid":1}`},
	api.HistoryStatus:   {roles: operator, body: `{}`},
	api.HistoryPut:      {roles: keepers, body: `{}`},
	api.HistoryFetch:    {roles: keepers, body: `{}`},
	api.HistoryDigest:   {roles: keepers, body: `{}`},
	api.HistoryFind:     {roles: keepers, body: `{}`},
	api.HistoryMarks:    {roles: keepers, body: `{}`},

	api.TrustStatus: {roles: operator, body: `{}`},
	api.TrustReport: {roles: keepers, body: `{"callers":true}`, optional: []string{"callers"}},
	api.TrustEnrol:  {proved: true, body: `{}`},
	api.TrustSync:   {proved: true, roles: []string{api.RoleKeeper, api.RoleProxy, api.RoleNode, api.RoleAgent, api.RoleOperator}, body: `{}`},
	api.TrustToken:  {proved: true, roles: operator, body: `{}`},
	api.TrustIssue:  {proved: true, roles: operator, body: `{}`},
	api.TrustRevoke: {proved: true, roles: operator, body: `{}`},
	api.TrustClose:  {proved: true, roles: operator, body: `{}`},
	api.TrustReopen: {proved: true, roles: operator, body: `{}`},
	api.TrustAllow:  {proved: true, roles: operator, body: `{}`},

	api.HostLeave:       {proved: true, roles: []string{api.RoleProxy}, body: `{}`},
	api.HostJoin:        {proved: true, body: `{}`},
	api.HostInvite:      {proved: true, roles: operator, body: `{}`},
	api.KeeperAddresses: {proved: true, roles: []string{api.RoleProxy, api.RoleNode, api.RoleAgent, api.RoleOperator}, body: `{}`},
	api.SecretGet:       {proved: true, roles: []string{api.RoleProxy, api.RoleOperator}, body: `{}`},
	api.SecretList:      {proved: true, roles: operator, body: `{}`},
	api.SecretCreate:    {proved: true, roles: operator, body: `{}`},
	api.NotifyTest:      {proved: true, roles: operator, body: `{}`},
	api.NotifyReach:     {proved: true, roles: keepers, body: `{}`},
	api.OutageShow:      {proved: true, roles: keepers, body: `{}`},
	api.OutageReport:    {proved: true, roles: keepers, body: `{}`},
	api.SecretDelete:    {proved: true, roles: operator, body: `{}`},
	api.SecretRotate:    {proved: true, roles: operator, body: `{}`},
	api.SecretRotation:  {proved: true, roles: operator, body: `{}`},
	api.SecretRecover:   {proved: true, roles: operator, body: `{}`},
	api.AccountShow:     {proved: true, roles: operator, body: `{}`},
	api.AccountChange:   {proved: true, roles: operator, body: `{}`},

	api.TrustRenew:          {proved: true, body: `{}`},
	api.TrustRotateKeys:     {proved: true, roles: operator, body: `{}`},
	api.TrustRotateCA:       {proved: true, roles: operator, body: `{}`},
	api.TrustRotation:       {proved: true, roles: operator, body: `{}`},
	api.TrustAuthorityFetch: {proved: true, roles: keepers, body: `{}`},
}

// digest is 32 bytes in JSON.
const digest = `"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="`

// callers are a client of each role.
func callers(f *rig) map[string]*transport.Client {
	clients := map[string]*transport.Client{}
	for role, hello := range map[string]api.HelloRequest{
		api.RoleKeeper: {}, api.RoleOperator: {}, api.RoleClient: {}, api.RoleNode: {},
		api.RoleProxy: {Cluster: "shop", Address: "x:1", Incarnation: "i"}, api.RoleAgent: {Address: "x:1", Incarnation: "i"},
	} {
		hello.Role, hello.ID = role, "some "+role
		clients[role] = f.client(hello, nil)
	}
	return clients
}

func TestRoles(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		f.settled()
		before := f.state().Index()
		for role, client := range callers(f) {
			for name, d := range requestSpecs {
				if d.roles == nil || slices.Contains(d.roles, role) {
					continue
				}
				_, err := client.Call(within(t), name, nil, []byte(d.body))
				wantCode(t, name+" of a "+role, err, api.Forbidden)
			}
		}
		if after := f.state().Index(); after != before {
			t.Errorf("something was written: index %d, then %d", before, after)
		}
	})
}

func TestBadBodies(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		clients := callers(f)
		f.settled()
		before := f.state().Index()
		for name, d := range requestSpecs {
			role := api.RoleClient
			if d.roles != nil {
				role = d.roles[0]
			}
			want := api.BadRequest
			if d.proved {
				want = api.PlainRefused
			}
			for _, body := range badBodies(t, d) {
				_, err := clients[role].Call(within(t), name, nil, []byte(body))
				wantCode(t, name+" with "+body, err, want)
			}
		}
		if after := f.state().Index(); after != before {
			t.Errorf("something was written: index %d, then %d", before, after)
		}
	})
}

// badBodies are the ways to spoil a body: not JSON, not an object, each needed
// member left out or null, each member of a type that it never has.
func badBodies(t *testing.T, d requestSpec) []string {
	bad := []string{`{`, `[]`, `"text"`, `7`, "\x00", `{"a":1}}`}
	var members map[string]json.RawMessage
	if err := json.Unmarshal([]byte(d.body), &members); err != nil {
		t.Fatal(err)
	}
	spoil := func(member, value string) {
		spoiled := maps.Clone(members)
		delete(spoiled, member)
		if value != "" {
			spoiled[member] = json.RawMessage(value)
		}
		body, err := json.Marshal(spoiled)
		if err != nil {
			t.Fatal(err)
		}
		bad = append(bad, string(body))
	}
	for member := range members {
		spoil(member, `[true]`)
		if slices.Contains(d.optional, member) {
			continue
		}
		spoil(member, "")
		spoil(member, "null")
	}
	return bad
}

// TestEmptyBody: a request without needed members may come with no body.
func TestEmptyBody(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		for _, name := range []string{api.ClusterView, api.MemberList, api.NodeStatus, api.ProxyList, api.ConfigList} {
			if _, err := f.op.Call(within(t), name, nil, nil); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		_, err := f.op.Call(within(t), "Restart", nil, nil)
		wantCode(t, "an unknown request", err, api.UnknownRequest)
		_, err = f.op.Call(within(t), api.ProxyList, nil, []byte(`{"limit":-1}`))
		wantCode(t, "a limit below zero", err, api.BadRequest)
		_, err = f.op.Call(within(t), api.ProxyList, nil, []byte(`{"cursor":"gone"}`))
		wantCode(t, "a cursor that is gone", err, api.KeyMissing)
	})
}

func TestHello(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		long := strings.Repeat("x", maxHello+1)
		for i, hello := range []api.HelloRequest{
			{}, {Role: "king", ID: "x"}, {Role: api.RoleOperator}, {Role: api.RoleClient, ID: long},
			{Role: api.RoleProxy, ID: "p", Address: "a", Incarnation: "i"}, {Role: api.RoleProxy, ID: "p", Cluster: "c", Incarnation: "i"},
			{Role: api.RoleProxy, ID: "p", Cluster: "c", Address: "a"}, {Role: api.RoleProxy, ID: "p", Cluster: "a/b", Address: "a", Incarnation: "i"}, {Role: api.RoleAgent, ID: "a", Address: "x:1"},
			{Role: api.RoleAgent, ID: "a", Incarnation: "i"}, {Role: api.RoleAgent, ID: "a", Incarnation: "i", Address: long},
		} {
			_, err := f.client(hello, nil).Call(within(t), api.NodeStatus, nil, nil)
			wantCode(t, fmt.Sprintf("hello %d", i), err, api.BadRequest)
		}
		f.must(api.NodeStatus, struct{}{}, nil)
		if leader := f.op.Leader(); leader.Address != f.members[0].address || leader.ID != f.members[0].node.ID() {
			t.Errorf("the answer to Hello names %+v", leader)
		}
	})
}
