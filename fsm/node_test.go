package fsm

import (
	"fmt"
	"testing"
)

func TestNodeRestart(t *testing.T) {
	r := newRig(t).withTunnels()
	r.do(0, loginAt("a", "n1", 1))
	r.do(0, loginAt("b", "n2", 1))
	r.do(0, nodeUp("n1", "first"))
	r.do(CodeConflict, &RegisterNode{ID: "n1", ConnectionID: "twin", Address: "elsewhere:1", Fingerprint: "pin"})
	r.do(CodeConflict, &RemoveNode{ID: "n1"})
	r.wantOwner("a", "n1")

	r.do(0, &DrainNode{ID: "n1", On: true})
	r.do(0, nodeUp("n1", "second"))
	r.do(0, &EndNode{ID: "n1", ConnectionID: "first", Lost: true})
	r.wantOwner("a", EndedNodeGone)
	r.wantOwner("b", "n2")
	if !r.m.State().Registered("n1", "second") {
		t.Error("a late expiry ended the new registration")
	}
	r.do(CodeLastProxy, &DrainNode{ID: "n2", On: true}) // n1 still drains
	r.do(0, &DrainNode{ID: "n2", On: true, Force: true})
}

func TestRestoreEndsRegistrations(t *testing.T) {
	r := newRig(t).withTunnels()
	r.do(0, loginAt("a", "n1", 1))
	r.do(0, &RaiseClusterEpoch{Epoch: 7})
	r.do(CodeStaleGeneration, loginAt("b", "n1", 1))
	r.do(0, nodeUp("n1", "first"))
	r.wantOwner("a", EndedNodeGone)
	r.do(0, loginAt("b", "n1", 1))
}

func TestFullTableOfNodes(t *testing.T) {
	r := newRig(t)
	for i := range maxNodes {
		r.do(0, nodeUp(fmt.Sprint(i), "first"))
	}
	r.do(CodeRateLimited, nodeUp("new", "first"))
	r.do(0, &EndNode{ID: "9", ConnectionID: "first"})
	r.now++
	r.do(0, &EndNode{ID: "1", ConnectionID: "first"})
	r.do(0, nodeUp("new", "first"))
	if s := r.m.State(); s.Node("9") != nil || len(s.Nodes()) != maxNodes {
		t.Error("the new node did not replace the node that was offline longest")
	}
}
