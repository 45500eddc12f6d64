package eligibility

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
)

// The conditions under which clients would notice that a replica is not the primary.
var (
	settingsUnknown = when("its agent has not reported its filters and settings", func(s *Server) bool { return s.Clients == nil })

	UnfitForClients = &Condition{summary: "a difference from the primary would make clients fail or alter data", private: true, holds: func(s *Server) string {
		names := s.Misfit()
		return textIf(names != "", "it is not fit for clients: "+names)
	}}
	otherAnswers = &Condition{summary: "a difference from the primary could change the answer to a read", holds: func(s *Server) string {
		for _, d := range fit.Compare(s.Primary.Clients, s.Clients) {
			if d.Refuses && d.Name != "events" || d.Name == "init_connect" {
				return "its " + d.Name + " differs from the primary's"
			}
		}
		return ""
	}}
	// No clean stop would hand over to such a replica, so a harmful option ends a rollout at its first server.
	harmfulDifference = &Condition{summary: "a difference from the primary loses rows, hides tables or locks clients out", holds: func(s *Server) string {
		if harmful := slices.DeleteFunc(fit.Refusing(fit.Compare(s.Primary.Clients, s.Clients)), fit.Rolls); len(harmful) > 0 {
			return "it differs from the primary in " + harmful[0].Name + ": see `zeroctl status`"
		}
		return ""
	}}
	// DNS may still give the replica's old address, or a user's last test may be from before the replica's clone.
	unreached = &Condition{summary: "a proxy or one of its users logs in to the primary, but not to it", holds: unreachedByProxy}
	// A rollout or an install would otherwise end while `zeroctl status` still warns of that.
	awaitsRetry = when("it has just started, and another agent has not reached it since", func(s *Server) bool { return s.AwaitsRetry })
	// Those proxies would vote against it, as when it has too many clients.
	refusesProxies = when("at least half of the proxies cannot log in to it", func(s *Server) bool {
		probes := s.probes()
		refused := slices.DeleteFunc(slices.Clone(probes), func(p Probe) bool { return p.NoLogin[s.Address] == "" })
		return len(refused) > 0 && 2*len(refused) >= len(probes)
	})
)

// Differences compares two views, of the primary and of this server, together with the logins that each refuses.
func (s *Server) Differences(primary, own *api.ClientView) []api.Difference {
	return fit.Compare(s.withRefusedLogins(s.primaryAddress(), primary), s.withRefusedLogins(s.Address, own))
}

// Misfit names what would make clients fail, or alter data, if the server took the place of the primary.
func (s *Server) Misfit() string {
	var names []string
	for _, d := range fit.Refusing(s.Differences(s.Primary.Clients, s.Clients)) {
		names = append(names, d.Name)
	}
	return strings.Join(names, ", ")
}

// withRefusedLogins adds to an agent's view the users whose logins from proxies fail. It returns nil when nothing is known.
func (s *Server) withRefusedLogins(address string, said *api.ClientView) *api.ClientView {
	var view api.ClientView
	if said != nil {
		view = *said
	}
	view.Refused = map[string]string{}
	for _, probe := range s.probes() {
		if probe.Users == nil {
			continue
		}
		for user, why := range probe.Users.Refused[address] {
			view.Refused[user] = cmp.Or(view.Refused[user], why+", from "+probe.Proxy)
		}
	}
	if said == nil && len(view.Refused) == 0 {
		return nil
	}
	return &view
}

// unreachedByProxy leaves out the user and the server's error, because /memberz needs no token.
func unreachedByProxy(s *Server) string {
	primary := s.primaryAddress()
	for _, probe := range s.probes() {
		switch {
		case probe.Failures > 0 || probe.NoLogin[primary] != "":
		case probe.NoLogin[s.Address] != "":
			return fmt.Sprintf("proxy %s does not reach it", probe.Proxy)
		case refusesMoreUsers(probe.Users, s.Address, primary):
			return fmt.Sprintf("it refuses a user of proxy %s whom the primary accepts: see `zeroctl status`", probe.Proxy)
		}
	}
	return ""
}

func refusesMoreUsers(logins *api.UserLogins, replica, primary string) bool {
	if logins == nil {
		return false
	}
	differences := fit.Compare(&api.ClientView{Refused: logins.Refused[primary]}, &api.ClientView{Refused: logins.Refused[replica]})
	return len(fit.Refusing(differences)) > 0
}
