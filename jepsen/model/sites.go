package model

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// This file models the moves between two sites (R48, R50), with the keepers' own site.Decide. Positions count writes. No step
// has to happen, which covers a cut link and the death of zeroctl, a keeper or an agent: a successor has only the record.

var moveGuards = []string{
	"FenceFirst",       // a demotion commits only after a confirmed fence, and with that fence's position
	"TellCommitted",    // the other site hears only of what is committed
	"CommitAtEpoch",    // a switch commits only at the role and the epoch that it was decided on
	"ReachFinal",       // a promotion needs the other site's final position
	"OnSecondServer",   // and needs it on a second server
	"OpenByRecord",     // an agent opens its server only while the record says main, also after a failover
	"OnlyOfferedEpoch", // an offer counts only above the site's own epoch
}

var lostSiteGuards = []string{
	"FreezeOnContact", // a main site gives way to a later one
	"NoEqualEpochs",   // two forced promotions never have the same epoch
}

const (
	siteWrites = 2
	siteEpochs = 3
)

// siteRecord is a site's part of its Raft state.
type siteRecord struct {
	site.State
	Final uint8
}

// roleSwitch is an open demotion or promotion.
type roleSwitch struct {
	Step   site.Step
	From   uint64
	To     siteRecord
	Fenced bool
}

type siteNode struct {
	Record, Heard    siteRecord // Heard is the other site's, of any age
	Switch           roleSwitch
	Writable         bool
	Primary, Replica uint8
}

type sitesState struct {
	Sites   [2]siteNode
	Written uint8
	Forced  uint8 // promotions without consent
	Without string
}

func firstSitesState(without string) sitesState {
	main, standby := siteRecord{State: site.State{Role: api.SiteMain}}, siteRecord{State: site.State{Role: api.SiteStandby}}
	return sitesState{Sites: [2]siteNode{{Record: main, Heard: standby}, {Record: standby, Heard: main}}, Without: without}
}

func (s sitesState) violated() string {
	a, b := s.Sites[0], s.Sites[1]
	switch mains := s.mainsAfterContact(); {
	case s.Forced > 0 && mains > 1:
		return "R50: two sites stay writable although they reach each other"
	case s.Forced > 0:
		return ""
	case a.Writable && b.Writable:
		return "R48: two sites are writable"
	case a.Writable && a.Primary < s.Written, b.Writable && b.Primary < s.Written:
		return "R48: the writable site lacks an acknowledged write"
	case mains != 1:
		return "R48: the move does not end with one main site"
	}
	return ""
}

// mainsAfterContact lets both sites decide on fresh answers, without faults.
func (s sitesState) mainsAfterContact() (mains int) {
	now := [2]site.State{s.Sites[0].Record.State, s.Sites[1].Record.State}
	for turn := range 10 {
		own := turn % 2
		_, now[own] = s.decide(now[own], now[1-own])
	}
	for _, state := range now {
		if state.Role == api.SiteMain {
			mains++
		}
	}
	return mains
}

func (s sitesState) decide(own, other site.State) (site.Step, site.State) {
	step, next := site.Decide(own, other)
	switch {
	case s.Without == "FreezeOnContact" && step == site.Freeze:
		return site.Stay, own
	case s.Without == "OnlyOfferedEpoch" && own.Role == api.SiteStandby && other.Yielded:
		return site.Promote, site.State{Role: api.SiteMain, Epoch: max(own.Epoch, other.Epoch)}
	}
	return step, next
}

// sitesSteps allows that many forced promotions. With any, it leaves out the servers, of which R50 promises nothing.
func sitesSteps(forced uint8) steps[sitesState] {
	return func(s sitesState, step func(bool, string, func(*sitesState))) {
		for i, name := range []string{"A", "B"} {
			at := func(may bool, what string, f func(*siteNode)) {
				step(may, name+": "+what, func(n *sitesState) { f(&n.Sites[i]) })
			}
			own := s.Sites[i]
			s.keeperSteps(own, s.Sites[1-i], at)
			if forced == 0 {
				s.serverSteps(own, s.Sites[1-i], at)
			}
			step(own.Writable && s.Written < siteWrites, name+": a client writes", func(n *sitesState) {
				n.Written++
				n.Sites[i].Primary, n.Sites[i].Replica = n.Written, n.Written
			})
			step(s.Forced < forced && own.Record.Role != api.SiteMain, name+": an operator forces a promotion", func(n *sitesState) {
				side := uint8(i + 1)
				if s.Without == "NoEqualEpochs" {
					side = 1
				}
				n.Forced++
				n.Sites[i].Record.State = site.State{Role: api.SiteMain, Epoch: site.ForcedEpoch(max(own.Record.Epoch, own.Heard.Epoch), side)}
			})
		}
	}
}

func (s sitesState) keeperSteps(own, other siteNode, step func(bool, string, func(*siteNode))) {
	record, open := own.Record, own.Switch.Step != site.Stay
	step(record.Role == api.SiteStandby && record.Epoch < siteEpochs, "an operator asks for a promotion", func(n *siteNode) { n.Record.Asks = true })
	step(record.Asks, "the request expires", func(n *siteNode) { n.Record.Asks = false })
	step(true, "an answer arrives", func(n *siteNode) { n.Heard = other.Record })
	step(s.Without == "TellCommitted" && other.Switch.Fenced, "an early answer arrives", func(n *siteNode) { n.Heard = other.Switch.To })

	next, state := s.decide(record.State, own.Heard.State)
	to, switches := siteRecord{state, own.Heard.Final}, next == site.Demote || next == site.Promote
	step(switches && !open, "a switch begins", func(n *siteNode) { n.Switch = roleSwitch{Step: next, From: record.Epoch, To: to} })
	step(!switches && next != site.Stay, "the record changes", func(n *siteNode) { n.Record = to })
	step(open, "the switch rolls back", func(n *siteNode) { n.Switch = roleSwitch{} })
	step(open, "the agent confirms its fence", func(n *siteNode) {
		n.Writable, n.Switch.Fenced = false, true
		if own.Switch.Step == site.Demote {
			n.Switch.To.Final = own.Primary
		}
	})

	fenced := own.Switch.Fenced || s.Without == "FenceFirst"
	current := record.Epoch == own.Switch.From || s.Without == "CommitAtEpoch"
	reached := own.Primary >= own.Switch.To.Final || s.Without == "ReachFinal"
	twice := own.Replica == own.Primary || s.Without == "OnSecondServer"
	step(open && fenced && current && reached && twice, "the switch commits", func(n *siteNode) { n.Record, n.Switch = own.Switch.To, roleSwitch{} })
}

func (s sitesState) serverSteps(own, other siteNode, step func(bool, string, func(*siteNode))) {
	leased := !own.Switch.Fenced
	step(leased && (own.Record.Role == api.SiteMain || s.Without == "OpenByRecord"), "the agent opens", func(n *siteNode) { n.Writable = true })
	step(leased && own.Record.Role == api.SiteStandby && own.Primary < other.Replica, "the primary applies a write", func(n *siteNode) { n.Primary++ })
	step(own.Replica < own.Primary, "the replica receives it", func(n *siteNode) { n.Replica++ })
	step(own.Switch.Step == site.Stay, "the primary is lost, and replaced", func(n *siteNode) { n.Primary, n.Writable = own.Replica, false })
}
