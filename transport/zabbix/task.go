package zabbix

import (
	"cmp"
	"fmt"
)

// The values of Task.Type.
const (
	TaskCommandOld = 1 // a command as the manual of 5.4 shows it; a 6.0 proxy ignores this type
	TaskCommand    = 2
	TaskResult     = 3
	TaskCheckNow   = 6
	TaskData       = 7 // an item test or a request for diagnostics
	TaskDataResult = 8
)

// ReloadConfig is the DataType by which a 7.0 server tells an active proxy to ask for its configuration. The task has no result.
const ReloadConfig = 4

// The values of Task.ExecuteOn.
const (
	OnAgent = 0
	OnProxy = 2
)

// Task is an order for a proxy, or the result of a remote command. Parse converts the forms of 5.4 to the forms of 6.0.
type Task struct {
	Type       int
	Clock, TTL int64  // in seconds
	ParentID   uint64 // ties a result to its command

	// TaskCommand
	Command                                   string
	CommandType, ExecuteOn, Port, AuthType    int
	Username, Password, PublicKey, PrivateKey string
	AlertID, HostID                           uint64 // the proxy waits for the command's output only if AlertID is zero

	// TaskResult and TaskDataResult
	Status int // zero is success
	Info   string

	// TaskCheckNow
	ItemID uint64

	// TaskData
	DataType int
}

// Format prints only the type and the id with any verb, because a task may hold secrets.
func (t Task) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "task %d of type %d", t.ParentID, t.Type) }

// MarshalJSON writes all members of the task's type, because a proxy silently drops an incomplete task.
func (t Task) MarshalJSON() ([]byte, error) {
	o := object{{"type", t.Type}, {"clock", t.Clock}, {"ttl", t.TTL}}
	switch t.Type {
	case TaskCommand, TaskCommandOld:
		o = append(o, object{
			{"commandtype", t.CommandType}, {"command", t.Command}, {"execute_on", t.ExecuteOn}, {"port", t.Port}, {"authtype", t.AuthType},
			{"username", t.Username}, {"password", t.Password}, {"publickey", t.PublicKey}, {"privatekey", t.PrivateKey},
		}...)
		if t.Type == TaskCommand {
			o = append(o, member{"alertid", t.AlertID})
		}
		o = append(o, member{"parent_taskid", t.ParentID}, member{"hostid", t.HostID})
	case TaskResult, TaskDataResult:
		o = append(o, member{"status", t.Status}, member{"info", t.Info}, member{"parent_taskid", t.ParentID})
	case TaskCheckNow:
		o = append(o, member{"itemid", t.ItemID})
	}
	return o.MarshalJSON()
}

func (t *Task) decode(n node) bool {
	var failure string
	if !n.storeAll(fields{
		"type": &t.Type, "clock": &t.Clock, "ttl": &t.TTL, "parent_taskid": &t.ParentID,
		"commandtype": &t.CommandType, "command": &t.Command, "execute_on": &t.ExecuteOn, "port": &t.Port, "authtype": &t.AuthType,
		"username": &t.Username, "password": &t.Password, "publickey": &t.PublicKey, "privatekey": &t.PrivateKey,
		"alertid": &t.AlertID, "hostid": &t.HostID, "status": &t.Status, "info": &t.Info, "error": &failure, "itemid": &t.ItemID,
		"datatype": &t.DataType,
	}) {
		return false
	}
	switch t.Type {
	case TaskCommandOld:
		t.Type = TaskCommand
	case 0:
		t.Type = TaskResult
	}
	if failure != "" {
		t.Info, t.Status = failure, cmp.Or(t.Status, -1)
	}
	return t.Type != TaskResult || t.ParentID != 0
}
