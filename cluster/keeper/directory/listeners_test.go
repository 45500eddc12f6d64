package directory_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestListenersCountOnlyForTheirTransferAndLogin(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		n, other := follow(t, g), follow(t, g)
		n.online("n1")
		other.online("n2")
		must(t, errors.Join(n.register("a"), n.register("b")))
		add := api.TransferAddRequest{AuthCodeDigest: api.Digest("code"), TransferSpec: api.TransferSpec{
			ID: "t", Kind: api.TransferTCP, ListenClientID: "a", ListenAddr: "127.0.0.1:0", TargetTunnelID: "tunnel-b", TargetAddr: "127.0.0.1:22",
		}}
		state := api.ListenerState{Transfer: "t", Created: n.sees(g, api.TransferAdd, add).Index, Error: "busy\x1b"}
		report := func(from *node, number uint64) error {
			return from.ReportListeners(t.Context(), api.ListenerReportRequest{NodeRef: from.ref, Number: number, States: []api.ListenerState{state}})
		}
		want := func(when string, want api.Listener) {
			t.Helper()
			var list api.ListenerListAnswer
			var view api.ClusterViewAnswer
			g.Must(api.ListenerList, api.ListenerListRequest{Transfers: []string{"t", "gone"}}, &list)
			g.Must(api.ClusterView, struct{}{}, &view)
			found := slices.ContainsFunc(view.Findings, func(f api.Finding) bool {
				return f.Kind == string(finding.ListenerDown) && f.Subject == "t" && strings.Contains(f.Text, want.Error)
			})
			if len(list.Listeners) != 1 || !slices.Equal(list.Listeners["t"], []api.Listener{want}) || found != (want.Status == api.ListenerFailed) {
				t.Errorf("%s: %+v with the findings %+v, want %+v", when, list.Listeners, view.Findings, want)
			}
		}
		unknown, failed := api.Listener{Status: api.ListenerUnknown}, api.Listener{Status: api.ListenerFailed, Error: "busy?"}
		want("before the login", api.Listener{Status: api.ListenerOffline})
		var err error
		state.Epoch, err = n.login("a")
		must(t, errors.Join(err, report(other, 0)))
		want("after another node's report", unknown)
		if err := report(n, 1); !errors.Is(err, api.ErrConflict) {
			t.Errorf("a report after a gap: %v", err)
		}
		must(t, report(n, 0))
		want("after a failure", failed)
		state.Epoch, err = other.login("a")
		must(t, err)
		want("after a move", unknown)
		state.Address, state.Error = "127.0.0.1:4000", ""
		must(t, report(other, 1))
		want("with an open port", api.Listener{Status: api.ListenerOpen, Address: "127.0.0.1:4000"})
		g.Must(api.TransferDelete, api.TransferRequest{ID: "t"}, nil)
		g.Must(api.TransferAdd, add, nil)
		want("with a new transfer of that name", unknown)
	})
}

func TestForbiddenTargetsAndUnreachableNodesAreFindings(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		n, other := follow(t, g), follow(t, g)
		n.online("n1")
		other.online("n2")
		must(t, n.register("b"))
		add := api.TransferAddRequest{AuthCodeDigest: api.Digest("code"), TransferSpec: api.TransferSpec{
			ID: "t", Kind: api.TransferHTTP, ListenAddr: "a.test", TargetTunnelID: "tunnel-b", TargetAddr: "127.0.0.1:22",
		}}
		state := api.TargetState{Transfer: "t", Created: n.sees(g, api.TransferAdd, add).Index, Forbidden: true}
		report := func(from *node, unreachable ...api.UnreachableNode) {
			must(t, from.ReportListeners(t.Context(), api.ListenerReportRequest{NodeRef: from.ref, Targets: []api.TargetState{state}, Unreachable: unreachable}))
		}
		found := func(kind finding.Kind, subject string) bool {
			var view api.ClusterViewAnswer
			g.Must(api.ClusterView, struct{}{}, &view)
			return slices.ContainsFunc(view.Findings, func(f api.Finding) bool { return f.Kind == string(kind) && f.Subject == subject })
		}
		want := func(status string) {
			t.Helper()
			var list api.ListenerListAnswer
			g.Must(api.ListenerList, api.ListenerListRequest{Transfers: []string{"t"}}, &list)
			if got := found(finding.TargetForbidden, "t"); list.Targets["t"] != status || got != (status == api.TargetForbidden) {
				t.Errorf("the target is %q, and the finding is %t; want %s", list.Targets["t"], got, status)
			}
		}
		want(api.TargetOffline)
		var err error
		state.Epoch, err = n.login("b")
		must(t, err)
		report(other)
		want(api.TargetUnknown)
		report(n)
		want(api.TargetForbidden)
		state.Epoch, err = other.login("b")
		must(t, err)
		want(api.TargetUnknown)
		state.Forbidden = false
		report(other)
		want(api.TargetOnline)
		report(n, api.UnreachableNode{NodeRef: other.ref, Error: "refused"})
		if !found(finding.NodeUnreachable, "n2") {
			t.Error("the unreachable node is no finding")
		}
		report(n, api.UnreachableNode{NodeRef: api.NodeRef{NodeID: "n2", ConnectionID: "earlier"}})
		if found(finding.NodeUnreachable, "n2") {
			t.Error("an earlier registration is a finding")
		}
	})
}
