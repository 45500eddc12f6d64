package importer

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/conf"
)

func TestImportOfDelayedReplicas(t *testing.T) {
	found := &Topology{Primary: Server{Address: "a:1"}, Replicas: []Server{{Address: "b:1", Reachable: true, DelayS: 20}, {Address: "c:1", Reachable: true}}}
	content := importYAML(importFlags{group: "g", cluster: "c", probeUser: "p", probeRef: "${env:P}"}, found, time.Time{})
	if _, err := conf.Parse([]byte(content), conf.Options{}); err != nil || !strings.Contains(content, "observers:\n      - \"b:1\"\n") {
		t.Errorf("%v:\n%s", err, content)
	}
	if got := delayFindings(found.Replicas); len(got) != 1 || got[0].Problem {
		t.Errorf("beside a prompt replica: %+v", got)
	}
	if got := delayFindings(found.Replicas[:1]); len(got) != 1 || !got[0].Problem {
		t.Errorf("as the only replica: %+v", got)
	}
}
