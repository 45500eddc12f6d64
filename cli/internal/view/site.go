package view

import "github.com/zerokeeper/zero/transport/api"

// Writes reports whether a group's primary is meant to be writable at this site.
func Writes(g api.Group) bool { return g.Site == nil || g.Site.Writes() }

// SiteLine gives a group's role among sites, and the standby's lag as the possible loss. It is empty for nil.
func SiteLine(s *api.Site) string {
	if s == nil {
		return ""
	}
	line := siteRole(s)
	if s.Moving != "" {
		line += "; a move is open: " + s.Moving
	}
	return line
}

func siteRole(s *api.Site) string {
	switch {
	case s.Role == api.SiteFrozen:
		return "frozen site, which serves no client, because the other site was promoted"
	case s.Role == api.SiteStandby && s.Copying != "":
		return "standby, read-only; its copy of the source is being made"
	case s.Role == api.SiteStandby:
		return "standby, read-only; " + possibleLoss(s, "the source")
	case s.OtherRole == api.SiteFrozen:
		return "main site; the other site is frozen, and gets no write"
	case len(s.Keepers) > 0:
		return "main site; " + possibleLoss(s, "this site")
	case s.Outside:
		return "main site; it watches its former source for writes"
	}
	return "main site, without a standby"
}

func possibleLoss(s *api.Site, of string) string {
	loss := "unknown"
	if s.LagMS != nil {
		loss = "the last " + Millis(float64(*s.LagMS)) + " of writes"
	}
	if !s.Receiving || s.Broken {
		loss += " (not replicating)"
	}
	return "possible loss with " + of + ": " + loss
}
