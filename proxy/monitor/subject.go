package monitor

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// The kinds of hosts. Each kind has a template.
const (
	kindCluster = "cluster"
	kindKeeper  = "keeper"
	kindGroup   = "group"
	kindAgent   = "agent"
	kindProxy   = "proxy"
)

// keyUp is a host's availability as an item, for triggers.
const keyUp = "zero.up"

// Numbers in a registration.
const (
	connectByIP   = 1
	connectByName = 2
	unencrypted   = 1
)

var clusterFigures = []api.Figure[api.ClusterViewAnswer]{
	{Key: "zero.cluster.leader", ValueType: "char", Read: func(v api.ClusterViewAnswer) string { return v.Leader.Name }},
	{Key: "zero.cluster.problems", ValueType: "unsigned", Read: func(v api.ClusterViewAnswer) string { return strconv.Itoa(len(v.Problems)) }},
	{Key: "zero.cluster.status", ValueType: "text", Read: func(v api.ClusterViewAnswer) string {
		return fmt.Sprintf("%.4000s", cmp.Or(strings.Join(v.Problems, "\n"), "ok"))
	}},
	{Key: "zero.cluster.critical", ValueType: "unsigned", Read: func(v api.ClusterViewAnswer) string {
		critical := 0
		for _, f := range v.Findings {
			if f.Severity == api.SeverityCritical {
				critical++
			}
		}
		return strconv.Itoa(critical)
	}},
	{Key: "zero.cluster.findings", ValueType: "text", Read: findingsValue},
}

// maxFindingsValue is the size of the longest value that the reporter sends, as of zero.cluster.status.
const maxFindingsValue = 4000

// findingsValue returns the identities of the findings as a JSON array, for JSONPath. The most severe findings come first,
// and those that do not fit are left out.
func findingsValue(v api.ClusterViewAnswer) string {
	var rows []string
	size := len("[]")
	for _, f := range v.Findings {
		row, _ := json.Marshal(map[string]string{"kind": f.Kind, "severity": string(f.Severity), "subject": f.Subject, "group": f.Group}) // strings cannot fail
		if size += len(row) + 1; size > maxFindingsValue {
			break
		}
		rows = append(rows, string(row))
	}
	return "[" + strings.Join(rows, ",") + "]"
}

var proxyFigures = []api.Figure[api.Proxy]{
	{Key: "zero.proxy.load1", ValueType: "float", Read: func(p api.Proxy) string { return strconv.FormatFloat(p.SystemInfo.LoadAvg.Avg1Min, 'f', -1, 64) }},
}

// valueTypes holds the type of each item, by kind and key.
var valueTypes = map[string]map[string]string{
	kindCluster: typesOf(clusterFigures),
	kindKeeper:  typesOf(api.KeeperFigures),
	kindGroup:   typesOf(api.GroupFigures),
	kindAgent:   typesOf(api.AgentFigures),
	kindProxy:   typesOf(proxyFigures),
}

func typesOf[T any](figures []api.Figure[T]) map[string]string {
	types := map[string]string{keyUp: "unsigned"}
	for _, f := range figures {
		types[f.Key] = f.ValueType
	}
	return types
}

func knownKey(key string) bool {
	for _, types := range valueTypes {
		if types[key] != "" {
			return true
		}
	}
	return false
}

// subject is a part of the fleet that Zabbix shows as a host. The zero subject is a host of which nothing is known.
type subject struct {
	kind      string // empty for a host that the survey did not find
	address   string // host:port; empty for the cluster and for a host group
	available int
	cause     string // why the subject is unavailable
	values    map[string]string
}

func measure[T any](figures []api.Figure[T], view T) subject {
	s := subject{available: zabbix.Available, values: map[string]string{keyUp: "1"}}
	for _, f := range figures {
		s.values[f.Key] = f.Read(view)
	}
	return s
}

// down returns a subject without figures, because old figures would look current in Zabbix.
func down(format string, args ...any) subject {
	return subject{available: zabbix.Unavailable, cause: fmt.Sprintf("%.1000s", fmt.Sprintf(format, args...)), values: map[string]string{keyUp: "0"}}
}

// read returns an item's value, or "" if the value is unknown. With the state NotSupported, the text is the reason.
func (s subject) read(it item) (text string, state int) {
	switch {
	case it.Problem != "":
		return it.Problem, zabbix.NotSupported
	case s.kind != "" && valueTypes[s.kind][it.Key] == "":
		return fmt.Sprintf("This host has no such item. Link the template \"zero %s\".", s.kind), zabbix.NotSupported
	}
	return s.values[it.Key], 0
}

// registration describes the subject for autoregistration. The server needs an IP address even beside a DNS name.
func (s subject) registration(name string) zabbix.Registration {
	r := zabbix.Registration{Host: name, HostMetadata: "zero-" + s.kind, IP: "0.0.0.0", Flags: connectByIP, TLSAccepted: unencrypted}
	host, port, _ := net.SplitHostPort(s.address) // both are empty without an address
	r.Port, _ = strconv.Atoi(port)
	if ip, err := netip.ParseAddr(host); err == nil {
		r.IP = ip.WithZone("").String()
	} else if host != "" {
		r.DNS, r.Flags = host, connectByName
	}
	return r
}
