package fsm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"
)

// The state machine derives events from the commands that it has applied. So a switch needs no further log entry.
// Every word here is replicated state: a change of wording needs a new feature level.

// RoleZero is the role in the events of the keepers' own decisions.
const RoleZero = "zero"

// chronicle records the events of a command that has succeeded. data is its result, and changes are its rows.
func (t *txn) chronicle(c Command, data []byte, changes []Change) {
	if _, frequent := c.(*PutSection); frequent {
		return
	}
	cause := t.header.Cause
	if _, frequent := c.(sharer); frequent && cause.Request == "" || !t.logsEvents() {
		return
	}
	switch e := t.describe(c, string(data)); {
	case cause.Request != "":
		cause.Subject, cause.Detail = mergeSubjects(e.Cause.Subject, cause.Subject), cmp.Or(cause.Detail, e.Cause.Detail)
		t.record(Event{Cause: cause, Outcome: cmp.Or(e.Outcome, EventOK)})
	case e.Cause.Request != "" && t.wrote:
		t.record(e)
	}
	for _, change := range changes {
		if !change.Deleted {
			t.noteEnd(change.Row)
		}
	}
}

// mergeSubjects appends to the command's key=value pairs those of the request that have other keys.
func mergeSubjects(command, request string) string {
	if command == "" {
		return request
	}
	for pair := range strings.FieldsSeq(request) {
		if key, _, ok := strings.Cut(pair, "="); ok && !strings.Contains(" "+command, " "+key+"=") {
			command += " " + pair
		}
	}
	return command
}

func (t *txn) logsEvents() bool { return t.meta().Feature >= EventLevel }

// own returns an event of zero itself.
func own(request, outcome, detail, subject string, args ...any) Event {
	return Event{Outcome: outcome, Cause: Cause{Role: RoleZero, Proved: true, Request: request, Subject: fmt.Sprintf(subject, args...), Detail: detail}}
}

func restored(epoch uint64) Event {
	return own("Restore", EventOK, "the keepers were restored or recovered; later events of the old state are lost", "epoch=%d", epoch)
}

// describe returns the event of a command, or the zero Event. A request's event borrows its subject, which has the new ids.
func (t *txn) describe(c Command, id string) Event {
	switch c := c.(type) {
	case *RaiseFeatureLevel:
		return own("FeatureLevel", EventOK, "", "level=%d", c.Level)
	case *RaiseClusterEpoch:
		return restored(c.Epoch)
	case *RegisterMember:
		if first[Member](t.base.db.Txn(false), tableMembers, key(c.ID)) == nil {
			return own("KeeperJoin", EventOK, "", "member=%s address=%s", c.Name, c.Address)
		}
	case *RemoveMember:
		gone := first[Member](t.base.db.Txn(false), tableMembers, key(c.ID))
		return own("KeeperLeave", EventOK, "", "member=%s address=%s", gone.Name, gone.Address)
	case *PublishConfig:
		if c.Of != "" {
			return own("ConfigRollback", EventOK, c.Comment, "cluster=%s configId=%s of=%s", c.Cluster, id, c.Of)
		}
		return own("ConfigPush", EventOK, c.Comment, "cluster=%s configId=%s", c.Cluster, id)
	case *RequestSwitch:
		s := first[Switch](t.Txn, tableSwitches, key(id))
		to := s.ToAddress
		if s.Any {
			to = "any"
		}
		return own("SwitchStart", EventStarted, s.Reason, "hostGroup=%s id=%s kind=%s from=%s to=%s", s.Group, s.ID, s.Kind, s.FromAddress, to)
	case *AbortSwitch:
		return own("SwitchAbort", EventOK, c.Reason, "hostGroup=%s id=%s", first[Switch](t.Txn, tableSwitches, key(c.ID)).Group, c.ID)
	case *MarkWhole:
		return own("GroupWhole", EventOK, "all servers are back after a failover that lost nothing", "hostGroup=%s id=%s", c.Group, c.Switch)
	case *StartTask:
		request := "BackupCreate"
		if c.Kind == TaskClone {
			request = "CloneStart"
		}
		e := own(request, EventStarted, "", "hostGroup=%s id=%s address=%s", c.Group, id, c.Address)
		if c.Donor != "" {
			e.Cause.Subject += " donor=" + c.Donor
		}
		if t.header.Cause.Request == "" {
			e.Cause.Detail = "started by " + c.By
		}
		return e
	case *StartRewind:
		detail := "target " + strings.TrimSpace(strings.Join([]string{c.Target.ToTime, c.Target.ToGTID, c.Target.BeforeGTID, c.Target.Backup}, " "))
		if c.Target.IsCopy() {
			detail = "by " + c.Target.Copy
		}
		return own(c.Target.event("Start"), EventStarted, detail, "hostGroup=%s id=%s address=%s", c.Group, id, c.Address)
	case *RecordRestart:
		return c.event(id)
	case *StartVerify:
		return verifyEvent(c.Run, own("VerifyStart", EventStarted, "", "hostGroup=%s id=%s", c.Group, id))
	case *StartMonitorTask:
		return own("MonitorTaskRun", EventStarted, "", "%s", monitorTaskSubject(&c.Task, id))
	case *FreezeGroup:
		return own("GroupFreeze", EventOK, c.By+" knows a later decision than the keepers", "hostGroup=%s", c.Group)
	case *ThawGroup:
		return own("GroupThaw", EventOK, c.Reason, "hostGroup=%s primary=%s", c.Group, c.Primary)
	case *ChangeSite:
		if c.Note != "" {
			return own("SiteChange", EventOK, c.Note, "hostGroup=%s role=%s epoch=%d", c.Group, c.To.Role, c.To.Epoch)
		}
	case *AdvanceRestoration:
		if c.Note != "" {
			return own("FleetResume", EventOK, c.Note, "")
		}
	case *BeginTrust:
		return own("TrustBegin", EventOK, "", "fleet=%s mode=%s", c.Fleet, c.Mode)
	case *SetTrust:
		return own("TrustMode", EventOK, "", "mode=%s", c.Mode)
	case *RotateKeys:
		if c.OnlyAged {
			return own("TrustRotateKeys", EventOK, "keys have reached the age of 90 days", "")
		}
	case *ConfirmKey:
		seen := &c.Credential
		e := own("TrustRenew", EventOK, "", "role=%s name=%s generation=%d ca=%.12s", seen.Role, seen.Name, seen.Generation, seen.Issuer)
		e.Cause.Kind = EventRoutine
		return e
	case *AddAuthority:
		return own("TrustRotateCA", EventOK, "", "ca=%.6x", sha256.Sum256(c.Certificate))
	case *RetireAuthorities:
		return own("TrustRetireCA", EventOK, "only this CA is trusted now", "ca=%.12s", c.Hash)
	case *AdoptCredential:
		if first[Credential](t.base.db.Txn(false), tableCredentials, key(c.Credential.Key)) != nil {
			break
		}
		e := own("TrustAdopt", EventOK, "the roster did not know this certificate", "role=%s name=%s key=%.12s", c.Credential.Role, c.Credential.Name, c.Credential.Key)
		e.Cause.Kind = EventRoutine
		return e
	case *RevokeCredentials:
		return own("TrustRevoke", EventOK, "", "keys=%d tokens=%d", len(c.Credentials), len(c.Tokens))
	case *LapseKeys:
		e := own("TrustLapse", EventOK, "these proxies are gone", "keys=%.12s", c.Keys)
		e.Cause.Kind = EventRoutine
		return e
	case *MergeTrust:
		row, _ := t.trust()
		return own("TrustMerge", EventOK, "the keepers took back a stored roster", "version=%d revoked=%d mode=%s ca=%.6x",
			c.Held.Version, len(c.Revoked), row.Mode, sha256.Sum256(row.Authorities[len(row.Authorities)-1]))
	case *SetDegraded:
		return own("SemiSync", EventOK, c.Why, "hostGroup=%s to=%s", c.Group, c.To)
	case *AllowAlone:
		return own("GroupWriteAlone", EventOK, c.Reason, "hostGroup=%s on=%t", c.Group, c.For != 0)
	case *WriteAlone:
		return t.describe(&c.Off, id)
	}
	return Event{}
}

// noteEnd records the end of a switch, a task or a rewind, if the entry has just ended the one in that row.
func (t *txn) noteEnd(row any) {
	switch r := row.(type) {
	case *Switch:
		if r.IsOpen() {
			return
		}
		if old := first[Switch](t.base.db.Txn(false), tableSwitches, key(r.ID)); old != nil && old.IsOpen() {
			e := own("SwitchEnd", r.State, cmp.Or(r.Error, r.MayBeLost), "hostGroup=%s id=%s kind=%s from=%s to=%s", r.Group, r.ID, r.Kind, r.FromAddress, r.ToAddress)
			e.Code = r.Code
			t.record(e)
		}
	case *Task:
		if r.Running() || r.Key.Kind == TaskBinlog {
			return
		}
		if old := first[Task](t.base.db.Txn(false), tableTasks, r.Key.bytes()); old == nil || old.Outcome.State != r.Outcome.State {
			request := "BackupEnd"
			if r.Key.Kind == TaskClone {
				request = "CloneEnd"
			}
			e := own(request, r.Outcome.State, r.Outcome.Error, "hostGroup=%s id=%s address=%s", r.Group, r.Key.ID, r.Key.Address)
			if !r.Ordered() {
				e.Cause.Kind = EventRoutine // an agent can report any number of them
			}
			t.record(e)
		}
	case *Verification:
		t.noteVerifyEnd(r)
	case *HostGroup:
		if r.Rewind.ID == "" || first[HostGroup](t.Txn, tableGroups, key(r.Name)) != r { // only the entry's last write counts
			return
		}
		switch old := first[HostGroup](t.base.db.Txn(false), tableGroups, key(r.Name)); {
		case old == nil || !old.Rewind.IsOpen():
		case old.Rewind.ID != r.Rewind.ID:
			t.record(own(old.Rewind.Target.event("End"), StateSuperseded, "superseded by "+r.Rewind.ID, "hostGroup=%s id=%s", r.Name, old.Rewind.ID))
		case !r.Rewind.IsOpen():
			t.record(own(r.Rewind.Target.event("End"), r.Rewind.State, r.Rewind.Error, "hostGroup=%s id=%s", r.Name, r.Rewind.ID))
		}
	}
}

// noteMonitorTask records the end of a check or a command. Its text and its output may hold secrets, and stay out.
func (t *txn) noteMonitorTask(k *MonitorTask) {
	if !k.open() && t.logsEvents() {
		t.record(own("MonitorTaskEnd", k.State, "", "%s", monitorTaskSubject(k, fmt.Sprint(k.ID))))
	}
}

func monitorTaskSubject(k *MonitorTask, id string) string {
	kind := "check"
	if k.isCommand() {
		kind = "command"
	}
	return fmt.Sprintf("host=%s id=%s kind=%s", k.Host, id, kind)
}
