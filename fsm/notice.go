package fsm

// MaxNotices is how many notices the state holds, for all hooks together.
const MaxNotices = 16384

// MaxNoticesAtOnce is how many changes one RecordNotices may carry.
const MaxNoticesAtOnce = 256

// Notice says that a hook was told of a finding, and not yet of its end. The next leader thus sends neither event twice,
// and forgets none.
type Notice struct {
	Key      NoticeKey
	Severity string
	Since    int64 // when the finding was first seen
}

// NoticeKey names a hook and a finding.
type NoticeKey struct{ Hook, Kind, Group, Subject string }

func (k NoticeKey) bytes() []byte { return key(k.Hook, k.Kind, k.Group, k.Subject) }

// RecordNotices stores and deletes notices.
type RecordNotices struct {
	Put    []Notice
	Delete []NoticeKey
}

func (*RecordNotices) commandType() Type { return typeRecordNotices }

func (c *RecordNotices) apply(t *txn) ([]byte, *Refusal) {
	if n := len(c.Put) + len(c.Delete); n > MaxNoticesAtOnce {
		return nil, refuse(CodeTooLarge, "%d notices at once; at most %d", n, MaxNoticesAtOnce)
	}
	for _, k := range c.Delete {
		if old := first[Notice](t.Txn, tableNotices, k.bytes()); old != nil {
			t.drop(tableNotices, old)
		}
	}
	for _, n := range c.Put {
		if !validName(n.Key.Hook, n.Key.Kind, n.Key.Subject, n.Severity) || len(n.Key.Group) > maxName {
			return nil, refuse(CodeBadRequest, "a notice needs a hook, a kind, a subject and a severity of 1 to %d bytes each", maxName)
		}
		t.put(tableNotices, &n)
	}
	if t.count(tableNotices, MaxNotices+1) > MaxNotices {
		return nil, refuse(CodeRateLimited, "%d notices are stored: no more can be", MaxNotices)
	}
	return nil, nil
}

// Notices returns the notices of all hooks.
func (s *State) Notices() []*Notice { return all[Notice](s.txn(), tableNotices, nil) }
