package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
)

func TestAddingATransferCostsTheSameAtTheLimit(t *testing.T) {
	r := newRig(t).withTunnels()
	added := 0
	add := func(want uint16) {
		added++
		r.do(want, &AddTransfer{ID: fmt.Sprint("t", added), Kind: "http", Claim: fmt.Sprint("http h", added), Target: "b", AuthCode: digestOf("code")})
	}
	cost := func() int64 { // a scan collects its rows, and bytes do not depend on the machine's load
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range 100 {
			add(0)
		}
		runtime.ReadMemStats(&after)
		return int64(after.TotalAlloc - before.TotalAlloc)
	}
	early := cost()
	bulk := r.m.now.begin(0, 0)
	for added < maxTransfers-100 {
		added++
		bulk.put(tableTransfers, &Transfer{ID: fmt.Sprint("t", added), Claim: fmt.Sprint("http h", added), TargetClient: "b"})
	}
	r.m.now = bulk.commit()
	if late := cost(); late > 3*early {
		t.Errorf("the last 100 transfers allocate %d bytes, and the first 100 only %d", late, early)
	}
	add(CodeRateLimited)
	r.do(0, &DeleteTransfer{ID: "t1"})
	var snapshot bytes.Buffer
	if _, err := r.m.State().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := r.m.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	add(0)
	add(CodeRateLimited)
	r.do(0, &DeleteClient{Client: "b"})
	if s := r.m.State(); s.transfers != 0 || len(s.Transfers()) != 0 {
		t.Errorf("the count is %d, with %d rows", s.transfers, len(s.Transfers()))
	}
}

func TestTransfersOfListsALoopOnce(t *testing.T) {
	r := newRig(t).withTunnels()
	r.do(0, transferTo("a", "code"))
	r.do(0, transferTo("b", "code"))
	if s := r.m.State(); len(s.TransfersOf("a")) != 2 || len(s.TransfersOf("b")) != 1 {
		t.Errorf("a has %+v, and b has %+v", s.TransfersOf("a"), s.TransfersOf("b"))
	}
}
