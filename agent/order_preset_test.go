package agent

import (
	"context"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

func (d *database) Preset(ctx context.Context, s mysql.Source) error {
	if err := d.begin(ctx, "Preset"); err != nil {
		return err
	}
	r := replicating(primary)
	r.SourceHost, r.SourcePort, r.IORunning = s.Host, s.Port, "No"
	d.set(func() { d.state.Replication = r })
	return nil
}

// TestPresetSource: the replica stays stopped during the switch, and follows the primary however the switch ends. The group has
// never switched, so only the memory tells the stored source from an operator's mistake.
func TestPresetSource(t *testing.T) {
	body := func(source string) api.SourceDatasourceRequest {
		return api.SourceDatasourceRequest{HostGroup: "orders", Replica: me(), Source: api.Datasource{Address: source}}
	}
	for name, test := range map[string]struct {
		end     func(*rig) error
		follows string
	}{
		"rolled back": {func(r *rig) error {
			_, err := r.give(stamp(1, api.StepRollingBack), api.RestoreSourceDatasource, body(primary))
			return err
		}, primary},
		"rolled back without an order": {func(r *rig) error { return r.hear(grant(stamp(1, api.StepIdle), 0, primary, true)) }, primary},
		"committed without an order":   {func(r *rig) error { return r.hear(grant(stamp(1, api.StepPromoting), 1, other, true)) }, other},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLeased(t, replica())
			ok(t, r.hear(grant(stamp(0, api.StepIdle), 0, primary, true)))
			_, err := r.give(stamp(1, api.StepRequested), api.PresetSourceDatasource, body(other))
			ok(t, err)
			r = r.restart()
			for _, step := range []uint8{api.StepRequested, api.StepStopping, api.StepFencing, api.StepCatchingUp} {
				ok(t, r.hear(grant(stamp(1, step), 0, primary, true)))
			}
			if n, alarm := r.db.called("Follow"), r.View().Alarm; n != 0 || alarm != "" {
				t.Errorf("during the switch it followed %d times, with the alarm %q", n, alarm)
			}
			_, err = r.give(stamp(1, api.StepRequested), api.PresetSourceDatasource, body(other))
			refused(t, err, api.StaleGeneration) // R8
			ok(t, test.end(r))
			s, err := r.server.Probe(t.Context())
			ok(t, err)
			if !s.Replication.Running() || s.Replication.Source() != test.follows || r.memory.Get().Stopped != 0 {
				t.Errorf("%+v, want it to follow %s", s.Replication, test.follows)
			}
		})
	}
}
