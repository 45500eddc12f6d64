package api

import (
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/gtid"
)

// Figure is one of zero's own measurements, taken from a view of type T.
// The keepers' history and zeroproxy's reports to Zabbix use the same figures.
type Figure[T any] struct {
	Key       string // the item's key
	ValueType string // one of MonitorValueTypes
	// Read returns the value, or "" if the value is unknown.
	Read func(T) string
}

// GroupFigures describe a host group.
var GroupFigures = []Figure[Group]{
	{"zero.group.writable", "unsigned", func(g Group) string { return unsigned(g.Writable) }},
	{"zero.group.primary", "char", func(g Group) string { return g.Primary }},
	{"zero.group.generation", "unsigned", func(g Group) string { return unsigned(g.Stamp.Generation) }},
	{"zero.group.lag", "float", func(g Group) string { return seconds(g.LagMS) }},
	{"zero.group.held", "unsigned", func(g Group) string { return unsigned(g.Held) }},
	{"zero.group.switching", "unsigned", func(g Group) string { return bit(g.OpenSwitch != "") }},
	{"zero.group.frozen", "unsigned", func(g Group) string { return bit(g.Frozen != "") }},
	{"zero.group.degraded", "unsigned", func(g Group) string { return bit(g.Degraded != nil) }},
}

// KeeperFigures describe a keeper.
var KeeperFigures = []Figure[NodeStatusAnswer]{
	{"zero.keeper.role", "char", func(k NodeStatusAnswer) string { return k.State }},
	{"zero.keeper.term", "unsigned", func(k NodeStatusAnswer) string { return unsigned(k.Term) }},
	{"zero.keeper.commit", "unsigned", func(k NodeStatusAnswer) string { return unsigned(k.Commit) }},
	{"zero.keeper.ready", "unsigned", func(k NodeStatusAnswer) string { return bit(k.Ready) }},
}

// AgentFigures describe a database host. They are current only while the agent is [Agent.Heard].
var AgentFigures = []Figure[Agent]{
	{"zero.agent.load1", "float", func(a Agent) string { return decimal(a.SystemInfo.LoadAvg.Avg1Min) }},
	{"zero.agent.cpu", "float", func(a Agent) string { return decimal(a.SystemInfo.CPULoad) }},
	{"zero.agent.memory", "float", func(a Agent) string { return decimal(a.SystemInfo.MemLoad) }},
	{"zero.agent.alive", "unsigned", func(a Agent) string { return unsigned(a.MySQL.Status) }},
	{"zero.agent.connections", "unsigned", func(a Agent) string { return unsigned(a.MySQL.Connected) }},
	{"zero.agent.role", "char", func(a Agent) string { return a.Role }},
	{"zero.agent.lag", "float", func(a Agent) string { return seconds(a.LagMS) }},
	{"zero.agent.position", "unsigned", func(a Agent) string { return transactions(a.Position) }},
	{"zero.agent.received", "unsigned", func(a Agent) string { return transactions(a.Received) }},
	{"zero.agent.applied", "unsigned", func(a Agent) string { return transactions(a.Applied) }},
}

// Heard reports whether the view holds a heartbeat of the last five seconds.
func (a Agent) Heard() bool { return a.AgeMS >= 0 && a.AgeMS <= 5000 }

// FigureHost returns a valid Zabbix host name, such as zero-agent-10.0.0.5_3306. kind is group, keeper or agent.
func FigureHost(prefix, kind, name string) string {
	return strings.Map(func(r rune) rune {
		if r == ' ' || !strings.ContainsRune(monitorNameLetters, r) {
			return '_'
		}
		return r
	}, prefix+"-"+kind+"-"+name)
}

func unsigned[N int | uint64](n N) string {
	if n < 0 {
		return ""
	}
	return strconv.FormatUint(uint64(n), 10)
}

func decimal(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

func bit(on bool) string {
	if on {
		return "1"
	}
	return "0"
}

func seconds(ms *int64) string {
	if ms == nil {
		return ""
	}
	return decimal(float64(*ms) / 1000)
}

// transactions counts the transactions of a GTID position, which gives a number that can be drawn.
func transactions(position string) string {
	set, err := gtid.Parse(position)
	if err != nil || set.Empty() {
		return ""
	}
	return unsigned(set.Count())
}
