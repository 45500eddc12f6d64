package serviceaddress

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"net"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// ordersFile lets a proxy that starts without keepers hold the address.
	ordersFile = "service-address.json"

	// Before a stop, sessions get requestTime to end by themselves, and then commitTime to end their transactions.
	// New clients wait meanwhile, and their second try must find the next holder.
	requestTime = 1500 * time.Millisecond
	commitTime  = 750 * time.Millisecond
	releaseTime = time.Second
	look        = 20 * time.Millisecond
)

// Proxy is what a Client needs of its process.
type Proxy struct {
	Log       hclog.Logger
	DataDir   string
	Advertise string
	Bound     net.Addr // of the port for MySQL clients
	Process   *reload.Process
	Fitness   func() int         // 0: it takes no clients
	Serve     func(net.Listener) // returns when the listener is closed
	Dismiss   func()             // closes each session after its transaction

	ExtraPorts    func() bool // the edition has port 3306 and the reader port, and keeps an unused address from the primary
	BesidePrimary func() bool
	Reader        string // where the reader port listens; empty: nowhere
	ServeReaders  func(net.Listener)
}

// Client is a proxy's part in a service address. Its zero value takes orders, and acts on them once its Part has started.
type Client struct {
	proxy Proxy
	door  door

	mu       sync.Mutex
	orders   []api.AddressOrder // nil before the first
	reports  []api.AddressReport
	noReader error // why the reader port is closed at the service address

	// One goroutine at a time has these.
	last       answer
	port       reload.Port // at the service address, unless the proxy's own port serves there
	readerPort reload.Port // the same for the reader port
	hiddenPort reload.Port // gets the clients of port 3306
	noHidden   error       // why it is closed

	stopCalls, stopWatch func()
}

// Exchange is proxy.Config.Addresses.
func (c *Client) Exchange(orders []api.AddressOrder) []api.AddressReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	if orders != nil {
		c.orders = orders
	}
	reports := reportsOf(c.orders, api.AddressChecking, "")
	for i := range reports {
		if j := slices.IndexFunc(c.reports, func(r api.AddressReport) bool { return r.Address == reports[i].Address }); j >= 0 {
			reports[i] = c.reports[j]
		}
	}
	return reports
}

func reportsOf(orders []api.AddressOrder, state api.AddressState, fault string) (reports []api.AddressReport) {
	for _, order := range orders {
		reports = append(reports, api.AddressReport{Address: order.Address, State: state, Fault: fault})
	}
	return reports
}

// ordered returns all orders, and the one that is no trial.
func (c *Client) ordered() (all []api.AddressOrder, live api.AddressOrder) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.orders, func(o api.AddressOrder) bool { return !o.Trial }); i >= 0 {
		live = c.orders[i]
	}
	return c.orders, live
}

// Watch must wrap the port for MySQL clients.
func (c *Client) Watch(ln net.Listener) net.Listener { return c.door.watch(ln) }

// Part is the client's share of a start and a reload. Add it before the port's own, and call Leave at the end.
func (c *Client) Part(p Proxy) reload.Part {
	c.proxy, c.stopCalls, c.stopWatch = p, func() {}, func() {}
	stopStoring := func() {}
	return reload.Part{
		Start: func() error {
			stopStoring = repeat(c.restore())
			_ = c.follow() // takes the predecessor's port; the first call reports a failure
			stopCalls := repeat(func() { c.call(c.last.Outranked || c.last.Misplaced && c.door.unusedFor() >= lookEvery) })
			c.stopCalls, c.stopWatch = func() { stopCalls(); stopStoring() }, repeat(c.cutOrphans)
			return nil
		},
		Release: func() { stopStoring() },
		Retire: func() {
			c.stopCalls()
			c.delay(false)
			c.closePorts()
			c.last = answer{}
		},
	}
}

// repeat calls do in each round until stop.
func repeat(do func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for again := true; again; again = wait.Tick(ctx, tick) {
			do()
		}
	})
	return func() { cancel(); running.Wait() }
}

// restore reads the stored order, and returns what stores its changes. A slow disk must not delay the calls.
func (c *Client) restore() (store func()) {
	var stored api.AddressOrder
	file := filepath.Join(c.proxy.DataDir, ordersFile)
	if _, err := durable.ReadJSON(file, &stored); err != nil {
		c.proxy.Log.Warn("the virtual IP waits for a keeper", "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.orders == nil && stored.Address != "" {
		c.orders = []api.AddressOrder{stored}
	}
	failed := false
	return func() {
		_, live := c.ordered()
		if reflect.DeepEqual(live, stored) {
			return
		}
		err := durable.WriteJSON(file, live)
		if err == nil {
			stored = live
		} else if !failed {
			c.proxy.Log.Warn("cannot store the virtual IP for a start without keepers", "error", err)
		}
		failed = err != nil
	}
}

// cutOrphans frees the locks of sessions whose address has left this host.
func (c *Client) cutOrphans() {
	if c.door.open() == 0 {
		return
	}
	if local, err := localIPs(); err == nil {
		c.door.cut(local...)
	}
}

func (c *Client) delay(on bool) {
	if err := c.door.delay(on); err != nil && on {
		c.proxy.Log.Warn("new clients may fail while the virtual IP moves", "error", err)
	}
}

// call is one round. With release, it ends the address's sessions and gives the address up.
func (c *Client) call(release bool) {
	orders, _ := c.ordered()
	unserved := c.follow()
	c.delay(release)
	if len(orders)+len(c.last.Reports) == 0 {
		return
	}
	w := c.wish(orders)
	if release || unserved != nil || w.Fitness == 0 && c.last.Passable {
		c.door.cut()
		w.Fitness = 0
	}
	var a answer
	var err error
	if ipOf(c.proxy.Bound).IsLoopback() {
		a.Reports = reportsOf(orders, api.AddressOutside, "its proxy listens only on loopback")
	} else {
		a, err = exchange(w)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = errors.New("zeroaddress.socket of zero's package does not run: start it with systemctl")
	}
	if fault := errors.Join(unserved, err); fault != nil {
		a.Reports = reportsOf(orders, api.AddressUnfit, fault.Error())
	}
	for i, r := range a.Reports {
		if _, live := c.ordered(); r.Address == live.Address {
			a.Reports[i].No3306 = c.why3306IsClosed(w, a, r.No3306)
		}
	}
	c.last = a
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reports = a.Reports
}

func (c *Client) wish(orders []api.AddressOrder) wish {
	own, _ := netip.ParseAddrPort(c.proxy.Advertise) // zero for a name
	extra := c.proxy.ExtraPorts()
	return wish{
		Orders: orders, Own: own.Addr(), Fitness: byte(min(c.proxy.Fitness(), math.MaxUint8)),
		Redirect: extra && c.noHidden == nil, BesidePrimary: extra && c.proxy.BesidePrimary(),
	}
}

// Leave passes the address on before the proxy stops. If no other host could take it, it stays, and its sessions drain like all others.
func (c *Client) Leave() {
	c.stopCalls()
	defer c.stopWatch()
	defer c.closePorts()
	if c.last.Passable {
		c.proxy.Log.Info("passing the virtual IP to another host", "sessions", c.door.open())
		c.delay(true)
		c.awaitSessions(requestTime)
		c.proxy.Dismiss()
		c.awaitSessions(commitTime)
		for end := time.Now().Add(releaseTime); c.last.Passable && time.Now().Before(end); time.Sleep(look) {
			c.call(true)
		}
	} else if orders, _ := c.ordered(); len(c.last.Reports) > 0 && !ipOf(c.proxy.Bound).IsLoopback() {
		w := c.wish(orders)
		w.Fitness = 0
		_, _ = exchange(w) // otherwise the silence says so
	}
}

func (c *Client) awaitSessions(limit time.Duration) {
	for end, open := time.Now().Add(limit), true; open && time.Now().Before(end); open = c.door.open() > 0 {
		time.Sleep(look)
	}
}
