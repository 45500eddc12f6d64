package exchange

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	tasksPerAnswer = 16
	// taskTimeout is below the 3 seconds for which a passive proxy awaits its acknowledgement by default.
	taskTimeout = 2 * time.Second
)

// tasksFor returns the tasks to send with an acknowledgement. A failure here must not withhold that acknowledgement.
func (s *Server) tasksFor(ctx context.Context, proxy string, v version) []zabbix.Task {
	pending := s.cfg.Cluster.State().PendingMonitorTasks(proxy)
	if len(pending) == 0 || ctx.Err() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, taskTimeout)
	defer cancel()
	tasks, err := s.claimTasks(ctx, proxy, pending, v)
	if err != nil {
		s.contacts.trouble(proxy, caller{}, fmt.Errorf("deliver tasks: %w", err))
	}
	return tasks
}

// claimTasks marks pending tasks as sent, and fails those that this keeper cannot send.
// The returned tasks must be sent even after an error.
func (s *Server) claimTasks(ctx context.Context, proxy string, pending []*fsm.MonitorTask, v version) ([]zabbix.Task, error) {
	var ids []uint64
	for _, t := range pending[:min(len(pending), tasksPerAnswer)] {
		ids = append(ids, t.ID)
	}
	claimed, err := s.cfg.Cluster.Claim(ctx, proxy, ids)
	if err != nil {
		return nil, err
	}
	var tasks []zabbix.Task
	unsent := fsm.MonitorReport{Proxy: proxy}
	for _, t := range claimed {
		task, err := s.encodeTask(t, v)
		if err != nil {
			unsent.Results = append(unsent.Results, fsm.MonitorResult{Task: t.ID, Failed: true, Output: "not sent: " + err.Error()})
			continue
		}
		if t.ItemID == 0 {
			s.cfg.Log.Info("sending a remote command", "task", t.ID, "proxy", proxy, "host", t.Host, "by", t.By, "from", t.From)
		}
		tasks = append(tasks, task)
	}
	_, err = s.cfg.Cluster.Report(ctx, unsent)
	return tasks, err
}

func (s *Server) encodeTask(t *fsm.MonitorTask, v version) (zabbix.Task, error) {
	clock, ttl, c := time.Unix(0, t.Created).Unix(), int64(t.TTLS), t.Command
	switch {
	case t.ItemID != 0:
		return zabbix.Task{Type: zabbix.TaskCheckNow, Clock: clock, TTL: ttl, ItemID: t.ItemID}, nil
	case !s.cfg.AllowCommands:
		return zabbix.Task{}, errors.New("the keeper that serves the proxy runs without --monitor-commands")
	}
	kind := zabbix.TaskCommand
	if v < version60 {
		kind = zabbix.TaskCommandOld
	}
	password, err1 := s.secret(c.PasswordSecret)
	publicKey, err2 := s.secret(c.PublicKeySecret)
	privateKey, err3 := s.secret(c.PrivateKeySecret)
	return zabbix.Task{
		Type: kind, Clock: clock, TTL: ttl, ParentID: t.ID, HostID: t.HostID,
		CommandType: c.Type, Command: c.Text, ExecuteOn: c.ExecuteOn, Port: c.Port,
		AuthType: c.AuthType, Username: c.Username, Password: password, PublicKey: publicKey, PrivateKey: privateKey,
	}, cmp.Or(err1, err2, err3)
}
