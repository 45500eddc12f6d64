package events

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wire"
)

// subjects lists, for each request that changes something, the JSON members that its event may show. All other members stay out of the
// event, because they may hold secrets. "a.b" is the member b of a. For a list of objects without names, the event shows the list's
// length. The member "reason" or "comment" becomes the event's detail.
var subjects = map[string]string{
	api.MemberRemove:   "member",
	api.LeaderTransfer: "to",
	api.KeeperJoin:     "name address",
	api.EventStart:     "",
	api.SectionPut:     "",
	api.SectionUpdate:  "",

	api.ProxyActivate:   "id reason",
	api.ProxyDrop:       "id force reason",
	api.ProxyRegister:   "clusterName address version",
	api.ProxyUnregister: "force reason",
	api.ClientKill:      "user query",
	api.ConfigPush:      "allow confirmRetention comment",
	api.ConfigRollback:  "cluster configId allow confirmRetention comment",

	api.ProxySessionKill: "proxy id user query reason",

	api.SwitchStart:              "hostGroup toIndex kind policy reason",
	api.ClusterDatasourcesSwitch: "hostGroup toIndex kind reason",
	api.SwitchAbort:              "id reason",
	api.SwitchAck:                "id reason",
	api.BrakeSet:                 "on reason",
	api.GroupMaintenance:         "hostGroup on forMs reason",
	api.GroupThaw:                "hostGroup primary reason",
	api.GroupHandsOff:            "hostGroup address on forMs reason",
	api.GroupWriteAlone:          "hostGroup forMs reason",
	api.GroupRelaxZones:          "hostGroup on reason",
	api.GroupReopen:              "hostGroup reason",
	api.ReplicaDrop:              "hostGroup address reason",
	api.CloneStart:               "address donor force holdWrites",
	api.CloneCancel:              "address force",
	api.ServerRepair:             "address kind",
	api.AdoptGTIDs:               "gtids",
	api.FleetResume:              "",
	api.BackupCheck:              "hostGroup",
	api.SettingsTry:              "hostGroup",
	api.BackupCreate:             "hostGroup address",
	api.RestartStart:             "address id allowLast",
	api.RewindStart:              "hostGroup address",
	api.RewindAbort:              "hostGroup reason",
	api.VerifyStart:              "hostGroup only unthrottled",
	api.VerifyCancel:             "hostGroup",

	api.GroupRestart:       "hostGroup allowLast reason",
	api.GroupRestartCancel: "hostGroup",
	api.BackupCancel:       "hostGroup",

	api.SiteInvite:  "hostGroup",
	api.SiteFollow:  "hostGroup outside.addresses replace",
	api.SitePromote: "hostGroup sourceLost reason",
	api.SiteReturn:  "hostGroup",
	api.SiteForget:  "hostGroup",

	api.ServicePut:         "name open draining hosts",
	api.ServiceDelete:      "name",
	api.ServiceTokenAdd:    "name id",
	api.ServiceTokenRevoke: "name id cut",
	api.TunnelNodeDrain:    "nodeId on",
	api.TunnelNodeRemove:   "nodeId",
	api.TunnelRegister:     "clientId tunnelId name",
	api.TunnelTokenSet:     "clientId",
	api.TunnelClientKick:   "client",
	api.TunnelClientDelete: "client",
	api.TunnelClientRotate: "client",
	api.TunnelClientPrune:  "offlineMs",
	api.TransferAdd:        "id kind listenClientId listenAddr targetTunnelId targetAddr",
	api.TransferDelete:     "id",

	api.HostInvite:    "hosts replace",
	api.HostLeave:     "",
	api.HostJoin:      "name",
	api.SecretCreate:  "name cluster",
	api.SecretDelete:  "name",
	api.SecretRotate:  "",
	api.SecretRecover: "",
	api.NotifyTest:    "cluster name",
	api.AccountChange: "hostGroup action user host database",

	api.MonitorPut:     "proxies hosts items macros rules replace",
	api.MonitorRemove:  "kind host name",
	api.MonitorTaskRun: "host via",

	api.TrustEnrol:  "claim.role claim.name claim.cluster claim.datasource",
	api.TrustToken:  "role name cluster datasource node replace standing",
	api.TrustIssue:  "role name prefixes replace standing",
	api.TrustRevoke: "role name cluster key force bar",
	api.TrustClose:  "force allow.sections allow.zabbix",
	api.TrustReopen: "mode",
	api.TrustAllow:  "add remove zabbix unbar.role unbar.name unbar.cluster",

	api.TrustRotateKeys: "role name",
	api.TrustRotateCA:   "",
}

// maxValue bounds one value of a subject, in bytes, so that no value pushes another out of the event.
const maxValue = 80

// causeOf names the caller and the request.
func causeOf(who wire.Principal, req *wire.Request) fsm.Cause {
	c := fsm.Cause{Kind: fsm.EventRoutine, Role: who.Role, Name: who.ID, Request: req.Name}
	if id := who.Identity; id != nil {
		c.Role, c.Name, c.Proved = id.Role, id.Name, true
	}
	if who.Remote != nil {
		c.From = who.Remote.String()
	}
	if c.Role == api.RoleOperator || req.Name == api.TrustEnrol || req.Name == api.HostJoin || req.Name == api.ClusterDatasourcesSwitch {
		c.Kind = fsm.EventChange
	}
	var pairs []string
	paths := strings.Fields(subjects[req.Name])
	for i, value := range members(req.Body, paths) {
		switch name := paths[i][strings.IndexByte(paths[i], '.')+1:]; {
		case value == "":
		case name == "reason" || name == "comment":
			c.Detail = clip.Marked(value, fsm.MaxEventText)
		default:
			pairs = append(pairs, pair(name, value))
		}
	}
	c.Subject = strings.Join(pairs, " ")
	return c
}

// members returns the text of each path in a body. It decodes into a struct, as handlers do, so that the event shows the value that
// the handler used even if a member comes twice or in different letter case.
func members(body []byte, paths []string) []string {
	values := make([]string, len(paths))
	if len(paths) == 0 {
		return values
	}
	var fields, inner []reflect.StructField
	outer := ""
	for i, path := range paths {
		field := reflect.StructField{Name: fmt.Sprint("F", i), Type: reflect.TypeFor[member]()}
		if object, name, nested := strings.Cut(path, "."); nested {
			outer, field.Tag = object, jsonTag(name)
			inner = append(inner, field)
		} else {
			field.Tag = jsonTag(path)
			fields = append(fields, field)
		}
	}
	if outer != "" {
		fields = append(fields, reflect.StructField{Name: "Inner", Type: reflect.StructOf(inner), Tag: jsonTag(outer)})
	}
	decoded := reflect.New(reflect.StructOf(fields))
	if json.Unmarshal(body, decoded.Interface()) != nil {
		return values // the handler refuses such a body
	}
	for i, path := range paths {
		from := decoded.Elem()
		if strings.Contains(path, ".") {
			from = from.FieldByName("Inner")
		}
		values[i] = from.FieldByName(fmt.Sprint("F", i)).String()
	}
	return values
}

func jsonTag(name string) reflect.StructTag { return reflect.StructTag(`json:"` + name + `"`) }

// member is a JSON value as an event shows it.
type member string

// UnmarshalJSON implements json.Unmarshaler. Null changes nothing, and an object shows only its name or its network.
func (m *member) UnmarshalJSON(data []byte) error {
	switch data[0] {
	case 'n':
	case '{':
		var object struct{ Name, From string }
		if json.Unmarshal(data, &object) == nil {
			*m = member(cmp.Or(object.Name, object.From))
		}
	case '"':
		return json.Unmarshal(data, (*string)(m))
	case '[':
		var list []member
		if err := json.Unmarshal(data, &list); err != nil {
			return err
		}
		var texts []string
		for _, item := range list {
			if item != "" {
				texts = append(texts, string(item))
			}
		}
		*m = member(strings.Join(texts, ","))
		if len(texts) < len(list) {
			*m = member(strconv.Itoa(len(list)))
		}
	default:
		*m = member(data)
	}
	return nil
}

// pair formats a key and its value. It quotes a value that a reader could mistake for further pairs.
func pair(key, value string) string {
	value = clip.Marked(value, maxValue)
	if strings.ContainsFunc(value, func(r rune) bool { return r == ' ' || r == '"' || r == '=' || !unicode.IsPrint(r) }) {
		value = strconv.Quote(value)
	}
	return key + "=" + value
}
