package proxy

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/api"
)

// succession is this process's state in a reload, during which the old and the new process of one proxy run side by side.
type succession struct {
	beside atomic.Bool                         // another process has the ports and the data directory
	heard  atomic.Pointer[api.HeartbeatAnswer] // the latest answer to a heartbeat; nil before the first

	beating sync.Mutex // held during a heartbeat
	gone    bool       // the process has left, and sends no heartbeat, because that would list it again
}

var errOldLeader = errors.New("the leading keeper is too old to list two processes of one proxy: upgrade the keepers first, or restart the proxy")

// CanHandOver returns nil if a successor could get a lease beside this process.
func (p *Proxy) CanHandOver() error {
	if err := p.Ready(); err != nil {
		return fmt.Errorf("this proxy is not in service, so restart it instead: %w", err)
	}
	switch heard := p.line.heard.Load(); {
	case heard == nil || p.Silence() > 2*p.times().Lease:
		return errors.New("no keeper answers, so a new process would get no lease")
	case !heard.KnowsReload:
		return errOldLeader
	case len(heard.OldKeepers) > 0:
		return fmt.Errorf("these keepers are too old to list two processes of one proxy: %s; upgrade them first, or restart the proxy", strings.Join(heard.OldKeepers, ", "))
	}
	return nil
}

// Rejected says why this process cannot serve beside another one, or returns nil.
func (p *Proxy) Rejected() error {
	if why := p.line.refusal(p.conflict.Load()); why != nil {
		return why
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.live.Load().conf == nil && p.confError != "" && p.standing.registered {
		return fmt.Errorf("no configuration can be used: %s", p.confError)
	}
	return nil
}

func (s *succession) refusal(conflict *string) error {
	if conflict != nil {
		return errors.New(*conflict)
	}
	if heard := s.heard.Load(); heard != nil && !heard.KnowsReload {
		return errOldLeader
	}
	return nil
}

// Named reports whether the keepers list this process as up, under the proxy's name.
func (p *Proxy) Named() bool {
	heard := p.line.heard.Load()
	return heard != nil && heard.Status == api.StatusUp && !heard.Instance
}

// HandOver ends this process's writes to the data directory, and lets a successor have the proxy's name. The process keeps
// its lease, and obeys every order. It never starts again, so it need not remember them.
func (p *Proxy) HandOver() {
	p.store.share(true)
	p.line.beside.Store(true)
	p.poke()
}

// TakeOver makes a Config.Successor the owner of the data directory, and lets it claim the proxy's name. The predecessor must
// have called HandOver, or have ended. An error means that the directory lags behind until the next change.
func (p *Proxy) TakeOver() error {
	p.applying.Lock()
	defer p.applying.Unlock()
	p.store.share(false)
	p.line.beside.Store(false)
	p.poke()
	var errs []error
	if p.kept.Applied != nil {
		errs = append(errs, p.store.saveConfigs(p.kept))
	}
	for _, g := range p.live.Load().groups {
		errs = append(errs, p.flush(g))
	}
	return errors.Join(errs...)
}

// flush stores what a group has learnt beside the predecessor, unless the predecessor has stored a later stamp (R8).
func (p *Proxy) flush(g *group) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	stored, err := p.store.group(g.name)
	if err != nil || stored.onDisk() == g.state.onDisk() || stored.onDisk().Stamp.Compare(g.state.onDisk().Stamp) > 0 {
		return err
	}
	return g.save(g.state)
}
