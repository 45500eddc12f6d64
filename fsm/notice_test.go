package fsm

import (
	"fmt"
	"testing"
)

func notices(r *rig) {
	lag := NoticeKey{Hook: "pager", Kind: "replica-lag", Group: "g1", Subject: "b:1"}
	brake := NoticeKey{Hook: "pager", Kind: "brake", Subject: "cluster"}
	r.do(0, &RecordNotices{Put: []Notice{{lag, "warning", 1}, {brake, "warning", 2}}})
	r.do(0, &RecordNotices{Put: []Notice{{lag, "critical", 3}}, Delete: []NoticeKey{brake, {Hook: "unknown"}}})
}

func TestNotices(t *testing.T) {
	r := newRig(t)
	level9(r)
	notices(r)
	r.do(CodeBadRequest, &RecordNotices{Put: []Notice{{Key: NoticeKey{Hook: "pager"}}}})
	r.do(CodeTooLarge, &RecordNotices{Delete: make([]NoticeKey, MaxNoticesAtOnce+1)})
	if got := r.m.State().Notices(); len(got) != 1 || got[0].Severity != "critical" {
		t.Fatalf("notices %+v", got)
	}
	for i := range MaxNotices / MaxNoticesAtOnce {
		batch, code := &RecordNotices{}, uint16(0)
		for j := range MaxNoticesAtOnce {
			batch.Put = append(batch.Put, Notice{NoticeKey{Hook: "h", Kind: "k", Subject: fmt.Sprint(i, j)}, "warning", 1})
		}
		if i == MaxNotices/MaxNoticesAtOnce-1 {
			code = CodeRateLimited
		}
		r.do(code, batch)
	}
}
