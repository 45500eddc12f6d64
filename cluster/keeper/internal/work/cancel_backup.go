package work

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// cancelBackup answers when the agent has taken the order. Its heartbeats report the outcome.
func (f *Feature) cancelBackup(ctx context.Context, c *rpc.Request[api.WorkRef]) (api.Task, error) {
	if _, err := f.current(ctx); err != nil {
		return api.Task{}, err
	}
	group := c.Body.HostGroup
	backups, err := f.tasks(ctx, api.TaskListRequest{HostGroup: group, Kind: api.TaskBackup})
	if err != nil {
		return api.Task{}, err
	}
	i := slices.IndexFunc(backups, func(t api.Task) bool { return t.HostGroup == group && t.State == api.TaskRunning })
	if i < 0 {
		return api.Task{}, api.Errorf(api.TaskRefused, "no full backup of host group %s is running: see `zeroctl backup status`", group)
	}
	task := backups[i]
	f.Env.Log.Info("a full backup is to be cancelled", "datasource", task.Address, "id", task.ID, "by", c.Caller.ID)
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err = f.Env.Agents.Order(ctx, task.Address, api.CancelBackup, api.BackupDatasourceRequest{ID: task.ID, HostGroup: group}, nil)
	if code, _ := api.CodeOf(err); code == api.UnknownRequest || code == api.Forbidden {
		err = api.Errorf(api.TaskRefused, "the agent of %s is too old to cancel a backup: restart that agent, which ends the backup", task.Address)
	}
	return task, err
}
