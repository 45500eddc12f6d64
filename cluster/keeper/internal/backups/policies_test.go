package backups

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// releasedAgents send heartbeats without a policy's id. An order to one would panic.
type releasedAgents struct{ feature.Agents }

func (releasedAgents) Beat(string) (api.AgentHeartbeatRequest, bool) {
	return api.AgentHeartbeatRequest{Version: "0.3.0"}, true
}

func TestAnOlderAgentIsNamedOnlyUnderAPolicy(t *testing.T) {
	p := New(&feature.Env{Agents: releasedAgents{}}, nil)
	trial := p.trial(api.BackupOrder{}, "a:1")
	trial.share(t.Context())
	for _, problem := range []string{trial.verdicts[0].Problem, p.Problem(api.BackupPolicy{Enabled: true}, "a:1")} {
		if !strings.Contains(problem, "(0.3.0) is too old") {
			t.Errorf("the problem is %q", problem)
		}
	}
	if problem := p.Problem(api.BackupPolicy{}, "a:1"); problem != "" {
		t.Errorf("without a policy: %s", problem)
	}
}

func TestAnOpenFleetSendsNoSecret(t *testing.T) {
	_, err := New(&feature.Env{}, nil).order(nil, api.BackupPolicy{Enabled: true, S3SecretKey: "${secret:backup.a}"})
	if code, _ := api.CodeOf(err); code != api.Forbidden {
		t.Errorf("got %v", err)
	}
}

func TestAgentsGetNoUnconfirmedRetention(t *testing.T) {
	const content = "basic: {config_name: c, user: probe}\nhost_groups: [{name: g, write: 'a:1', backup: {storage: /b, retention: 30}}]\n"
	for want, unconfirmed := range map[time.Duration][]string{0: {"g"}, 30 * time.Second: nil} {
		env, store := envtest.New(t)
		store.Must(&fsm.RaiseFeatureLevel{Level: fsm.FeatureLevel()})
		store.Must(&fsm.PublishConfig{
			Cluster: "c", ConfigID: "1.0.0", Content: []byte(content), UnconfirmedRetention: unconfirmed,
			Groups: []fsm.GroupSpec{{Name: "g", Datasources: []string{"a:1"}}},
		})
		if policy, _ := New(env, nil).Of(store.State(), store.State().Group("g")); !policy.Enabled || policy.Retention != want {
			t.Errorf("unconfirmed are %q: %+v", unconfirmed, policy)
		}
	}
}
