package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// tellRebuilds warns of each clone that has discarded somebody's writes. Their findings last too briefly for a message, and the
// writer has got an OK.
func (t *tracker) tellRebuilds(ctx context.Context, v view) (failed error) {
	for _, g := range v.state.Groups() {
		for _, task := range v.state.Tasks(g) {
			if task.Key.Kind == fsm.TaskClone && task.Outcome.State == fsm.TaskDone && v.now.Sub(display.Time(task.Ended)) <= newsFor {
				failed = errors.Join(failed, t.tellRebuild(ctx, v, task))
			}
		}
	}
	return failed
}

func (t *tracker) tellRebuild(ctx context.Context, v view, task *fsm.Task) error {
	server := task.Key.Address
	beat, _ := v.Env.Agents.Beat(server) // an old heartbeat is as good
	i := slices.IndexFunc(beat.Tasks.Reports, func(r api.TaskReport) bool { return r.Kind == api.TaskClone && r.ID == task.Key.ID && r.Saved != "" })
	key, audience := "rebuild/"+server+"/"+task.Key.ID, v.witnesses(task.Group, warning, task.Ended)
	if i < 0 || len(audience) == 0 || slices.ContainsFunc(t.stored(), func(row *fsm.Incident) bool { return row.Key == key }) {
		return nil
	}
	row, name := t.incidentOf(key, display.Time(task.Ended)), display.Servers(v.state).Of(server)
	row.Group, row.Subject = task.Group, server
	return t.raise(ctx, row, warning, receiver.Message{
		Title: fmt.Sprintf("%s: the rebuild of %s has discarded writes", v.titled(task.Group), name),
		Happened: []string{fmt.Sprintf("Server %s of host group %s had writes that the primary lacks. A clone replaced its data at %s, so no database has them now.",
			name, task.Group, clock(task.Ended))},
		Application: v.application(task.Group),
		Do: []string{
			fmt.Sprintf("Their binary logs are saved in %s on %s. Apply those that you need on the primary.", beat.Tasks.Reports[i].Saved, name),
			"Let the job or the person that wrote them connect through a proxy.",
		},
	}, audience)
}
