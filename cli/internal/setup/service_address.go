package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/serviceaddress"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	stepServiceAddress = "service address"
	// noServiceAddress is the value of --service-address that removes it.
	noServiceAddress = "none"
	// trialTime is how long the hosts may take to check an address, to start keepalived, and to hear each other.
	trialTime = 20 * time.Second
)

// spellServiceAddress checks --service-address.
func (o *Options) spellServiceAddress() error {
	if o.ServiceAddress == "" || o.ServiceAddress == noServiceAddress {
		return nil
	}
	ip, err := netip.ParseAddr(o.ServiceAddress)
	if err != nil || !ip.IsGlobalUnicast() || ip.Zone() != "" {
		return refuse("--service-address %q: want a free IP address of the proxies' network, without port or prefix, or %s", o.ServiceAddress, noServiceAddress)
	}
	o.ServiceAddress = ip.Unmap().String()
	return nil
}

// serviceAddressOf returns that of a cluster, or the zero value.
func serviceAddressOf(groups []api.Group, cluster string) netip.AddrPort {
	at, _ := netip.ParseAddrPort(find(groups, func(g api.Group) bool { return g.Cluster == cluster }).ServiceAddress) // the keepers have checked it
	return at
}

// surveyServiceAddress refuses a joining host that should be able to hold the fleet's address, and cannot.
func (h *host) surveyServiceAddress(groups []api.Group) error {
	at := serviceAddressOf(groups, h.Cluster)
	if !at.IsValid() || !h.has(api.RoleProxy) {
		return nil
	}
	switch err := serviceaddress.CheckHost(at.Addr()); {
	case errors.Is(err, serviceaddress.ErrOutside):
		h.result.note("This host never holds the virtual IP %s: %v.", at.Addr(), err)
	case err != nil:
		return refuse("the fleet has the virtual IP %s, and %w", at.Addr(), err)
	}
	return nil
}

// serviceAddressSteps carries out --service-address, unless the fleet has that value already.
func (h *host) serviceAddressSteps(ctx context.Context) (_ []step, err error) {
	if h.ServiceAddress == "" {
		return nil, nil
	}
	var v view
	if h.did(stepLast) {
		if v, err = h.fleet.view(ctx); err != nil {
			return nil, err
		}
	}
	was := serviceAddressOf(v.Groups, h.Cluster)
	ip, _ := netip.ParseAddr(h.ServiceAddress) // zero for none
	if ip == was.Addr() {
		return nil, nil
	}
	if was.IsValid() {
		h.result.note("Applications that still use %s lose their connections.", was.Addr())
	}
	address, text := "", "Give up the virtual IP."
	if ip.IsValid() {
		address = netip.AddrPortFrom(ip, cmp.Or(was.Port(), uint16(h.port(api.RoleProxy)))).String()
		text = "Let one ready proxy hold " + address + ". zero's own keepalived moves that address between the hosts."
		if err := h.checkServiceAddress(ctx, v, address); err != nil {
			return nil, refuse("--service-address %s: %w", ip, err)
		}
		h.result.note("If clients verify the proxies' certificates, each proxy's tls-cert must have the name or address that they connect to.")
	}
	return []step{{stepServiceAddress, text, func(ctx context.Context) error {
		err := h.fleet.changeServiceAddress(ctx, h.Cluster, address)
		if err == nil && address != "" {
			h.result.next("Applications connect to %s. Try that from their host, because most clouds deliver nothing to an address that they have not assigned.", address)
			h.result.next("From defaults version 4, port 3306 of that address reaches the proxy too, if your firewall lets it in.")
		}
		return err
	}}}, nil
}

// changeServiceAddress stores an address, or "" for none. Unless a host takes it, the former one returns, also after Ctrl-C.
func (f *fleet) changeServiceAddress(ctx context.Context, cluster, address string) error {
	before, err := f.view(ctx)
	if err != nil {
		return err
	}
	err = f.edit(ctx, cluster, "", "setup --service-address", confedit.SetServiceAddress(address))
	if address == "" {
		return err
	}
	if err == nil {
		err = f.until(ctx, settleTime, func(v view) error { return v.holds(address) })
	}
	if err == nil {
		return nil
	}
	former, flag := "", noServiceAddress
	if at := serviceAddressOf(before.Groups, cluster); at.IsValid() {
		former, flag = at.String(), at.Addr().String()
	}
	undo := confedit.ReplaceServiceAddress(address, former)
	if failure := f.edit(context.WithoutCancel(ctx), cluster, "", "setup --service-address has failed", undo); failure != nil {
		return fmt.Errorf("%w; the configuration may still have %s, so run `zeroctl setup --service-address %s`: %w", err, address, flag, failure)
	}
	return fmt.Errorf("%w; the configuration does not keep that address", err)
}

func (v view) holds(address string) error {
	faults := ""
	for _, p := range v.Proxies {
		switch r := p.ServiceAddress; {
		case r == nil || r.Address != address:
		case r.State == api.AddressHeld:
			return nil
		default:
			faults += fmt.Sprintf("; %s: %s", p.ID, cmp.Or(r.Fault, string(r.State)))
		}
	}
	return fmt.Errorf("no host has taken %s%s", address, faults)
}

// checkServiceAddress asks every proxy's host. A new fleet has only this one.
func (h *host) checkServiceAddress(ctx context.Context, v view, address string) error {
	switch founds := h.First && h.has(api.RoleProxy) && h.has(api.RoleAgent) && h.Snapshot == ""; {
	case !h.did(stepLast) && founds:
		return h.tryAddressHere(ctx, address)
	case len(v.Groups) == 0 || len(v.Proxies) == 0:
		return errors.New("it needs a running proxy and a host group: give it in a later `zeroctl setup`")
	case v.hasOlderKeeper():
		return errors.New("a keeper is too old: upgrade zero on every host first")
	}
	var tried api.ProxyListAnswer
	var trial addressTrial
	err := await(ctx, trialTime, func() error {
		tried = api.ProxyListAnswer{}
		if err := h.fleet.read(ctx, api.AddressTry, api.AddressTryRequest{Cluster: h.Cluster, Address: address}, &tried); err != nil {
			return final{err}
		}
		return trial.judge(tried.Proxies)
	})
	for _, p := range tried.Proxies {
		host, _, _ := net.SplitHostPort(p.Address)
		switch r := p.ServiceAddress; {
		case net.ParseIP(host).IsLoopback():
		case r == nil:
			h.result.note("The proxy %s is away, so its host was not checked. `zeroctl status` says if it cannot take the address.", p.ID)
		case r.State == api.AddressOutside:
			h.result.note("%s never holds the address: %s.", p.ID, r.Fault)
		}
	}
	return err
}

// tryAddressHere is the trial on a fleet's first host. Afterwards zeroaddress and its socket are as they were.
func (h *host) tryAddressHere(ctx context.Context, address string) (err error) {
	const socket = "zeroaddress.socket"
	started := []string{"zeroaddress.service"}
	if systemctl(ctx, "is-active", socket) != nil {
		started = append(started, socket)
	}
	if err := systemctl(ctx, "start", socket); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, systemctl(context.WithoutCancel(ctx), append([]string{"stop"}, started...)...))
	}()
	return await(ctx, trialTime, func() error {
		report, err := serviceaddress.Try(address)
		if err != nil {
			return fmt.Errorf("zeroaddress does not answer, and `journalctl -u zeroaddress` says why: %w", err)
		}
		return judgeTrial([]api.Proxy{{ID: h.Name, Connected: true, ServiceAddress: &report}})
	})
}

var errOutsideAll = errors.New("it is outside the hosts' network: choose a free address of a subnet that the proxies' hosts share, as `ip address` shows them")

// addressTrial follows the answers to one command's requests.
type addressTrial struct{ begun, inherited bool }

// judge is judgeTrial, but takes no fault as final if the first answer has one. That is from an earlier command's trial,
// and the operator may have mended it since. The hosts check again while the trial lasts.
func (t *addressTrial) judge(proxies []api.Proxy) error {
	if !t.begun {
		t.begun = true
		t.inherited = slices.ContainsFunc(proxies, func(p api.Proxy) bool { return p.ServiceAddress != nil && p.ServiceAddress.State == api.AddressUnfit })
	}
	err := judgeTrial(proxies)
	if f, ok := errors.AsType[final](err); ok && t.inherited {
		return f.error
	}
	return err
}

// judgeTrial returns every obstacle. The error is final once waiting changes nothing.
func judgeTrial(proxies []api.Proxy) error {
	var unfit, pending, outside []string
	inside, otherCause := 0, false
	for _, p := range proxies {
		switch r := p.ServiceAddress; {
		case !p.Connected:
		case r == nil || r.State == api.AddressChecking:
			pending = append(pending, p.ID+" has not checked it: upgrade zero there, or read `journalctl -u zeroaddress`")
		case r.State == api.AddressUnfit:
			unfit = append(unfit, "on "+p.ID+" "+r.Fault)
		case r.State == api.AddressOutside:
			outside = append(outside, "on "+p.ID+" "+r.Fault)
			otherCause = otherCause || r.Fault != serviceaddress.ErrOutside.Error() // it only chooses the message
		default:
			inside++
			for _, other := range proxies {
				if o := other.ServiceAddress; o != nil && o.Own != "" && o.Own != r.Own && !slices.Contains(r.Hears, o.Own) {
					pending = append(pending, p.ID+" gets no VRRP packets from "+other.ID+": let IP protocol 112 pass the firewall")
				}
			}
		}
	}
	switch {
	case len(pending) > 0:
		return errors.New(strings.Join(append(unfit, pending...), "; "))
	case len(unfit) > 0:
		return final{errors.New(strings.Join(unfit, "; "))}
	case inside == 0 && otherCause:
		return final{fmt.Errorf("no host can hold it: %s; give the applications the proxies' own addresses, or a load balancer", strings.Join(outside, "; "))}
	case inside == 0:
		return final{errOutsideAll}
	}
	return nil
}
