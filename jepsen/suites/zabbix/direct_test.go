package zabbix

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func TestSenders(t *testing.T) {
	l := newLab(t)
	l.startKeepers("--monitor-feed", "1s")
	l.addTrapper()
	l.monitor("host", "add", "batch", "--allow", l.ip(fault.Driver))
	l.monitor("host", "add", "locked")
	l.addItem("locked", "rows", "trapper", "unsigned")
	l.addItem("batch", "rows", "trapper", "unsigned")
	for k := range l.keepers {
		l.exits(0, l.send(l.at(k, fleet.KeeperPort), fmt.Sprint("batch rows ", k)))
	}
	keeper := l.at(0, fleet.KeeperPort)
	l.measures("zero-keeper-k1", "zero.keeper.ready", "1")
	for _, refused := range []string{"ghost rows 1", "batch ghost 1", "locked rows 1", "db1 trap 1", "zero-keeper-k1 zero.keeper.ready 0"} {
		l.exits(2, l.send(keeper, refused))
	}
	l.exits(2, l.send(keeper, "batch ghost 1\nbatch rows 3\n"))
	l.holds("batch", "rows", "0", "1", "2", "3")
	drawn := l.monitor("history", "batch", "rows")
	l.must(expect(strings.ContainsAny(drawn, "▁▂▃▄▅▆▇█"), "no sparkline in %s", drawn))
	l.checkSenderClocks(keeper)

	l.isolate(0)
	l.exits(1, l.send(keeper, "batch rows 4"))
}

// checkSenderClocks sends the timestamps that scripts and sender libraries use.
func (l *lab) checkSenderClocks(keeper string) {
	l.addItem("batch", "event", "trapper", "text")
	now := time.Now().Unix() - 10
	l.exits(0, l.send(keeper, fmt.Sprintf("batch event %d a\nbatch event %[1]d b\n", now), "-T"))
	for range 2 {
		l.exits(0, l.send(keeper, fmt.Sprintf("batch event %d 5 repeated\n", now+1), "-T", "-N"))
	}
	for _, c := range []struct {
		record string
		clock  int64
		failed int
	}{
		{`"clock":%d,"value":"same second"`, now + 2, 0},
		{`"clock":%d,"value":"same second"`, now + 2, 0},
		{`"clock":%d.0,"value":2.0`, now + 3, 0},
		{`"clock":%d.88,"value":0`, now + 4, 0},
		{`"clock":%d,"value":"milliseconds"`, now * 1000, 1},
	} {
		body := fmt.Appendf(nil, `{"request":"sender data","data":[{"host":"batch","key":"event",`+c.record+`}],"clock":%d}`, c.clock, now*1000)
		answer, err := exchange(keeper, zabbix.Encode(zabbix.Plain, body))
		l.must(err)
		l.must(expect(strings.Contains(string(answer.Body), fmt.Sprint("failed: ", c.failed)), "%s: %s", body, answer.Body))
	}
	l.holds("batch", "event", "a", "b", "repeated", "same second", "same second", "2.0", "0")
}

func TestActiveAgent(t *testing.T) { acceptAgent(newLab(t), (*lab).startWebAgent) }
func TestActiveAgent2(t *testing.T) {
	fleet.Variant(t, "TestActiveAgent270")
	acceptAgent(newLab(t), (*lab).startWebAgent2)
}

func (l *lab) startWebAgent(servers string) *fleet.Proc { return l.startAgent("web", servers) }

func (l *lab) startWebAgent2(servers string) *fleet.Proc {
	return l.startZabbix("zabbix_agent2", "web", servers, longTimeout, "BufferSend=1", "PluginSocket="+l.path("plugins"), "ControlSocket="+l.path("control"))
}

// acceptAgent follows a log file through the loss of the agent's keeper and a restart of the agent.
func acceptAgent(l *lab, start func(l *lab, servers string) *fleet.Proc) {
	l.startKeepers()
	file, err := os.Create(l.path("events"))
	l.must(err)
	defer file.Close()
	l.monitor("host", "add", "web", "--allow", l.ip(branch))
	l.monitor("macro", "add", "FILE", "--value", file.Name())
	l.addItem("web", "agent.ping", "active", "unsigned")
	l.addItem("web", "log[{$FILE}]", "active", "log")
	var lines []string
	appendLine := func(line string) {
		_, err := fmt.Fprintln(file, line)
		l.must(err)
		lines = append(lines, line)
		l.holds("web", "log[{$FILE}]", lines...)
	}
	leader := l.leader()
	agent := start(l, "ServerActive="+l.addresses(leader, fleet.KeeperPort, ";"))
	l.measures("web", "agent.ping", "1")
	appendLine("at the start")
	l.must(l.keepers[leader].Kill())
	appendLine("without the first keeper")
	l.leader() // an agent waits a minute after a failed request for its checks
	l.must(agent.Restart(l.Context()))
	appendLine("after the agent's restart")
}
