package directory

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

func (f *Feature) transferAdd(ctx context.Context, c *rpc.Request[api.TransferAddRequest]) (api.Written, error) {
	b := c.Body
	address, claim, err := listenerOf(b.TransferSpec)
	allowFrom, badRules := visitorRules(b.TransferSpec)
	if err := cmp.Or(err, badRules, checkOptionalID("transfer", b.ID), checkTransferTarget(b.TransferSpec), checkDigest("AuthCode", b.AuthCodeDigest)); err != nil {
		return api.Written{}, err
	}
	if port, local := strings.CutPrefix(b.TargetAddr, "localhost:"); local && b.Kind == api.TransferUDP {
		b.TargetAddr = "127.0.0.1:" + port // a UDP dial cannot fail over from ::1
	}
	if err := f.refuseLoop(ctx, b.TransferSpec, address); err != nil {
		return api.Written{}, err
	}
	written, err := f.write(ctx, c.Raw, &fsm.AddTransfer{
		ID: b.ID, Kind: b.Kind, Listener: b.ListenClientID, ListenAddr: address, Claim: claim,
		Target: b.TargetTunnelID, TargetAddr: b.TargetAddr, AuthCode: b.AuthCodeDigest, Plain: b.Plain, By: c.Caller.ID,
		AllowFrom: allowFrom, ProxyProtocol: b.ProxyProtocol,
	})
	if err != nil {
		return api.Written{}, err
	}
	if written.ID == "" {
		f.env.Log.Warn("a port forward was refused: the AuthCode is wrong", "tunnel", b.TargetTunnelID, "by", c.Caller.ID)
		return api.Written{}, api.Errorf(api.Unauthenticated, "the AuthCode of tunnel %s is wrong: `zeroctl tunnel show` prints it on the target's host", b.TargetTunnelID)
	}
	f.audit(ctx, c.Raw, written.Index, "transfer", written.ID, "listen", address, "tunnel", b.TargetTunnelID, "target", b.TargetAddr)
	return written, nil
}

// refuseLoop refuses a transfer whose target is its own listener. One visitor would use up the client's descriptors.
func (f *Feature) refuseLoop(ctx context.Context, t api.TransferSpec, listen string) error {
	from, _ := parseLocal(listen)
	to, err := parseLocal(t.TargetAddr)
	wildcard := from.Addr().IsUnspecified() && to.Addr().IsLoopback() && (from.Addr().Is6() || to.Addr().Is4())
	if err != nil || from.Port() != to.Port() || from != to && !wildcard {
		return nil
	}
	state, err := f.env.Store.Linearizable(ctx)
	if err != nil {
		return err
	}
	if client, missing := state.FindClient(t.ListenClientID); missing == nil && (client.TunnelID == t.TargetTunnelID || client.ID == t.TargetTunnelID) {
		return bad("the target %s is the port forward's own listener: name another client or another port", t.TargetAddr)
	}
	return nil
}

// parseLocal parses IP:port, and takes localhost for 127.0.0.1.
func parseLocal(address string) (netip.AddrPort, error) {
	return netip.ParseAddrPort(strings.Replace(address, "localhost:", "127.0.0.1:", 1))
}

// listenerOf returns a listener's canonical address, and the claim that no second transfer may make.
func listenerOf(t api.TransferSpec) (address, claim string, err error) {
	if t.OnNodePort() {
		return nodePort(t)
	}
	switch t.Kind {
	case api.TransferTCP, api.TransferSOCKS5:
		return clientListener(t, "tcp")
	case api.TransferUDP:
		return clientListener(t, "udp")
	case api.TransferHTTP, api.TransferTLS:
		return nodeListener(t)
	}
	return "", "", bad("unknown port forward type %.80q: want tcp, udp, socks5, http or tls", t.Kind)
}

func clientListener(t api.TransferSpec, network string) (address, claim string, err error) {
	at, err := parseLocal(t.ListenAddr)
	switch {
	case t.ListenClientID == "":
		return "", "", bad("a %s port forward needs a client that listens", t.Kind)
	case err != nil || at.Addr().Zone() != "":
		return "", "", bad("listen address %.80q: want IP:port, such as 127.0.0.1:8080 or [::1]:8080", t.ListenAddr)
	}
	address = netip.AddrPortFrom(at.Addr().Unmap(), at.Port()).String()
	if at.Port() == 0 { // the client's kernel picks a free port
		return address, "", nil
	}
	return address, network + " " + address, nil
}

func nodePort(t api.TransferSpec) (address, claim string, err error) {
	text, bare := strings.CutPrefix(t.ListenAddr, ":")
	port, err := strconv.ParseUint(text, 10, 16)
	if !bare || err != nil || port == 0 {
		return "", "", bad("listen address %.80q: want a client that listens, or a port of the nodes from :1 to :65535", t.ListenAddr)
	}
	address = fmt.Sprint(":", port)
	return address, t.Kind + " " + address, nil
}

func nodeListener(t api.TransferSpec) (host, claim string, err error) {
	switch {
	case t.ListenClientID != "":
		return "", "", bad("the nodes listen for %s port forwards: name no listening client", t.Kind)
	case !isHostName(strings.TrimPrefix(t.ListenAddr, "*.")):
		return "", "", bad("host %.80q: want an ASCII host name without a port, such as app.example.com or *.example.com", t.ListenAddr)
	}
	host = api.CanonicalHost(t.ListenAddr)
	return host, t.Kind + " " + host, nil
}

func checkTransferTarget(t api.TransferSpec) error {
	if t.Kind != api.TransferSOCKS5 {
		return checkAddress("target", t.TargetAddr)
	}
	if t.TargetAddr != "" {
		return bad("a socks5 port forward takes no target: each connection names its own")
	}
	return nil
}

func (f *Feature) transferDelete(ctx context.Context, c *rpc.Request[api.TransferRequest]) (api.Written, error) {
	return f.audited(ctx, c.Raw, &fsm.DeleteTransfer{ID: c.Body.ID}, "transfer", c.Body.ID)
}

func (f *Feature) transferList(ctx context.Context, c *rpc.Request[api.TransferListRequest]) (answer api.TransferListAnswer, err error) {
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return answer, err
	}
	var rows []*fsm.Transfer
	if c.Body.Client == "" {
		rows = state.Transfers()
	} else {
		client, missing := state.FindClient(c.Body.Client)
		if missing != nil {
			return answer, &api.Error{Code: api.KeyMissing, Msg: missing.Msg}
		}
		rows = state.TransfersOf(client.ID)
	}
	owner := func(id string) string {
		if client := state.Client(id); client != nil {
			return client.Login.NodeID
		}
		return ""
	}
	answer.Transfers, answer.Next, err = page(rows, c.Body.Page, func(t *fsm.Transfer) string { return t.ID }, func(t *fsm.Transfer) api.TransferView {
		return api.TransferView{Transfer: *viewTransfer(t), ListenNodeID: owner(t.ListenClient), TargetNodeID: owner(t.TargetClient), By: t.By}
	})
	return answer, err
}

func viewTransfer(t *fsm.Transfer) *api.Transfer {
	return &api.Transfer{
		TransferSpec: api.TransferSpec{
			ID: t.ID, Kind: t.Kind, ListenClientID: t.ListenClient, ListenAddr: t.ListenAddr, TargetTunnelID: t.TargetTunnel, TargetAddr: t.TargetAddr, Plain: t.Plain,
			AllowFrom: t.AllowFrom, ProxyProtocol: t.ProxyProtocol,
		},
		ListenTunnelID: t.ListenTunnel, TargetClientID: t.TargetClient, CreateTime: timeOf(t.Created), Index: t.Index,
	}
}
