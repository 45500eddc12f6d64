package serviceaddress

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// retryAfter is the pause after a failure to take part.
const retryAfter = 2 * time.Second

var errNoClients = errors.New("its proxy takes no clients")

// post is this host's part in one service address.
type post struct {
	ip    netip.Addr
	peers peers
	seat
	conn *net.IPConn // nil without a seat
	k    *keepalived // nil while none runs

	role   role
	held   time.Duration
	asked  time.Duration // since this host has asked who has the address; 0: it has not
	rest   time.Duration // until the next attempt
	passed bool          // the trial
	fault  error

	start     trialStart
	usage     usage
	redirect  redirect
	inTouch   time.Duration // since this host last heard no peer
	stranded  stranded
	noted     bool // stranded has the connections from before the address left
	heardPeer bool // in the last round

	neighbours neighbours // open while the order says to yield
	rival      rival
}

// round does the work of one tick. local has the host's addresses.
func (p *post) round(order api.AddressOrder, w wish, local []netip.Addr) {
	if p.conn != nil && !slices.Contains(local, p.own) {
		p.fault = p.close()
	}
	if p.conn != nil {
		p.listen(order.Peers)
	}
	p.peers.age(w.Fitness)
	p.inTouch += tick
	if !p.peers.any(peer.isHeard) {
		p.inTouch = 0
	}
	p.rest = max(p.rest-tick, 0)
	switch yields, why := p.yields(order.Yields); {
	case yields:
		p.fault, p.asked = why, 0
	case p.k != nil:
		p.fault = cmp.Or(p.tend(w, slices.Contains(local, p.ip)), why)
	case p.rest == 0:
		if err := p.enter(order.Trial, w); err != nil {
			p.fault, p.rest, p.asked = err, retryAfter, 0
		}
	}
	if p.conn == nil {
		return
	}
	for ip := range p.peers {
		_ = send(p.conn, ip, greeting{w.Fitness, p.role, w.BesidePrimary}.encode(p.ip)) // the peer reports whom it does not hear
	}
}

// resetStranded follows each round. It notes the connections when the address has left, which may have been before this
// process began. A holder also notes them when it is cut off, because its kernel forgets them during a long gap.
func (p *post) resetStranded(hasAddress bool) (err error) {
	left, cutOff := !hasAddress && !p.noted, hasAddress && p.heardPeer && p.inTouch == 0
	p.noted, p.heardPeer = !hasAddress, p.inTouch > 0
	if left || cutOff {
		err = p.stranded.note(p.ip)
	}
	if p.peers.any(peer.isHolder) || hasAddress && p.heardPeer {
		err = errors.Join(err, p.stranded.prompt(p.ip))
	}
	return err
}

// listen learns of peers from the keepers, and from the greetings that have arrived.
func (p *post) listen(named []string) {
	for _, text := range named {
		if ip, err := netip.ParseAddr(text); err == nil && ip.Is4() == p.ip.Is4() && ip.Zone() == "" && ip.IsGlobalUnicast() {
			p.peers.know(ip)
		}
	}
	var packet [128]byte
	for err := p.conn.SetReadDeadline(time.Now().Add(5 * time.Millisecond)); err == nil; {
		var from net.Addr
		var n int
		n, from, err = p.conn.ReadFrom(packet[:])
		if g, ok := decodeGreeting(packet[:max(n, 0)], p.ip); ok {
			p.peers.hear(ipOf(from), g)
		}
	}
	delete(p.peers, p.own)
}

// enter starts keepalived once this host hears the holder, or nobody has the address. Otherwise it would take the address from its user.
func (p *post) enter(trial bool, w wish) (err error) {
	if p.conn == nil {
		if p.seat, err = locate(p.ip, w.Own); err != nil {
			return err
		}
		p.conn, err = p.seat.listen()
		return err
	}
	if _, err := findKeepalived(); err != nil {
		return err
	}
	if w.Fitness == 0 && !trial {
		p.fault, p.asked = errNoClients, 0
		return nil
	}
	if !p.passed && !p.peers.any(peer.isHolder) {
		if free, err := p.isFree(); !free {
			return err
		}
	}
	if trial {
		return p.try()
	}
	if err := p.start.close(); err != nil {
		return err
	}
	p.passed, p.asked = false, 0
	p.k, err = startKeepalived(p.ip, p.settings(), p.peers.priority(p.own, w.greeting(), 0, 0))
	return err
}

// try ends the trial of a free address. It takes several rounds.
func (p *post) try() (err error) {
	if err := checkRouterID(p.ip); err != nil {
		return err
	}
	if !p.passed {
		p.passed, err = p.start.round(p.ip, p.settings())
	}
	if p.passed {
		p.fault = nil
	}
	return err
}

// isFree takes several rounds.
func (p *post) isFree() (bool, error) {
	p.asked += tick
	switch {
	case p.asked == tick:
		return false, p.ask(p.conn, p.ip)
	case p.asked <= answerTime:
		return false, nil
	}
	err := p.unanswered(p.ip)
	return err == nil, err
}

func (p *post) settings() string { return settings(p.ip, p.seat, p.peers.that(peer.isKnown)) }

// tend follows a started keepalived. A host whose proxy takes no clients keeps the address only while no other could take it.
func (p *post) tend(w wish, hasAddress bool) error {
	k := p.k
	if k.hasExited() {
		var crash error
		if k.stopping == nil {
			crash, p.rest = k.whyEnded(), retryAfter
		}
		p.k, p.role, p.held = nil, off, 0
		return errors.Join(crash, k.close())
	}
	k.listen()
	if w.Fitness == 0 && (!hasAddress || p.peers.any(peer.isSpare)) {
		k.stop()
	}
	var err error
	switch {
	case hasAddress && p.role != holds:
		err = setRoute(p.ip, p.seat)
	case !hasAddress && p.role == holds:
		err = setRoute(p.ip, seat{})
	}
	switch {
	case hasAddress:
		p.role, p.held = holds, p.held+tick
	case k.standsBy():
		p.role, p.held = standsBy, 0
	default:
		p.role, p.held = off, 0
	}
	if err != nil || k.state == "" || k.stopping != nil { // a keepalived that starts would miss a reload
		return err
	}
	if err := k.configure(p.settings(), p.peers.priority(p.own, w.greeting(), p.held, p.inTouch)); err != nil || k.standsBy() {
		return err
	}
	return fmt.Errorf("keepalived is in the state %s: check the link of %s", k.state, p.device)
}

func (p *post) report(order api.AddressOrder) api.AddressReport {
	r := api.AddressReport{
		Address: order.Address, State: api.AddressChecking, Hears: texts(p.peers.that(peer.isHeard)), Holder: cmp.Or(texts(p.peers.that(peer.isHolder))...),
	}
	if p.redirect.conn == nil { // behind a redirect no packet reaches such a socket, so it is left over from an earlier time
		r.Direct = p.usage.bypass
	}
	if p.conn != nil {
		r.Own = p.own.String()
	}
	if p.redirect.fault != nil {
		r.No3306 = p.redirect.fault.Error()
	}
	switch {
	case p.role == holds:
		r.State = api.AddressHeld
	case errors.Is(p.fault, ErrOutside):
		r.State, r.Fault = api.AddressOutside, p.fault.Error()
	case p.fault != nil:
		r.State, r.Fault = api.AddressUnfit, p.fault.Error()
	case p.role == standsBy || p.passed:
		r.State = api.AddressStandby
	}
	return r
}

// close gives up the address and the seat.
func (p *post) close() (err error) {
	err = p.start.close()
	if p.k != nil {
		err = errors.Join(err, p.k.close())
	}
	err = errors.Join(err, p.redirect.close()) // after the address has gone
	if p.conn != nil {
		err = errors.Join(err, p.conn.Close(), p.neighbours.close())
	}
	*p = post{ip: p.ip, peers: p.peers, stranded: p.stranded}
	return err
}
