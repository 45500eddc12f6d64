package health

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// sitePatience outlasts a failover or an election at either site, and a short gap in the link between them.
	sitePatience = time.Minute
	// movePatience outlasts a planned move.
	movePatience = 10 * time.Second
	// usualLag is above what a sound standby reports.
	usualLag = 3 * time.Second
)

// siteFacts are what the findings about a group's sites depend on.
type siteFacts struct {
	api.Site
	group     string
	former    string                           // the address of an outside source
	unwatched string                           // why the former source, which answers, cannot be watched for writes
	yielded   bool                             // this site has given up the right to write, and has not heard that the other has taken it
	silent    time.Duration                    // for how long the other site has not answered this leader
	lasted    func(finding.Kind) time.Duration // for how long this leader has found the kind
}

// checkSite reports on a group's source or second site.
func (r *Reporter) checkSite(state *fsm.State, g *fsm.HostGroup, out *report) {
	view, now := r.Site(state, g), r.Env.Now()
	if view == nil || !r.leading() {
		return
	}
	s := siteFacts{Site: *view, group: g.Name, former: g.Site.Outside.Addresses, yielded: g.Site.Yielded, silent: now.Sub(view.Contact), lasted: func(k finding.Kind) time.Duration {
		return r.lasted(k, g)
	}}
	s.unwatched = r.Unwatched(g.Name)
	if view.Contact.IsZero() { // the note begins at once, and measures the silence
		s.silent = s.lasted(finding.SiteSilent) + movePatience
	}
	out.add(s.judge()...)
}

func (s siteFacts) judge() (list []api.Finding) {
	paired := len(s.Keepers) > 0
	switch {
	case s.Role == api.SiteFrozen:
		return []api.Finding{finding.SiteFrozen.About(s.group, "host group %s serves no client here, because the other site was promoted without this one", s.group)}
	case s.Extra != "":
		list = append(list, finding.SourceWritten.About(s.group, "host group %s lacks writes that its former source %s took after the move: %s", s.group, s.former, s.Extra))
	case s.unwatched != "" && s.former != "":
		f := finding.SiteSilent.About(s.former, "host group %s would not notice a write at its former source: %s", s.group, s.unwatched).
			Advise("Remove the named cause, or end the watch with `zeroctl site forget %s`.", s.group)
		list = append(list, noteUntil(f, false))
	}
	if s.Writes() && !paired {
		return list
	}
	switch {
	case !s.Writes() && s.OtherRole != api.SiteMain && (s.OtherRole != "" || s.yielded):
		f := finding.NoSiteWritable.About(s.group, "host group %s takes no writes here, and the other site is not known to take any%s",
			s.group, because(cmp.Or(s.Moving, s.MoveError)))
		f = noteUntil(f, s.lasted(finding.NoSiteWritable) >= movePatience)
		f.StopsWrites = f.Severity != api.SeverityNote
		list = append(list, f)
	case paired && s.silent >= movePatience:
		f := finding.SiteSilent.About(s.group, "host group %s: the other site's keepers (%s) do not answer; %s", s.group, strings.Join(s.Keepers, ", "), s.loss())
		f.Text += when(s.Broken, because(s.Problem))
		list = append(list, noteUntil(f, s.silent >= sitePatience || s.Broken || s.lags()))
	case s.Copying == "":
		list = append(list, s.behind()...)
	}
	if s.purgeNears() {
		list = append(list, finding.SourcePurges.About(s.group, "host group %s: in %s the source may purge binary logs that the standby lacks, which then needs a new copy",
			s.group, time.Duration(max(*s.PurgeInS, 0))*time.Second))
	}
	return list
}

// behind reports a standby that lags or does not replicate.
func (s siteFacts) behind() []api.Finding {
	how := "is behind its source"
	switch {
	case s.OtherRole == api.SiteFrozen:
		how = "is frozen until `zeroctl site follow " + s.group + "` runs there"
	case s.Broken || !s.Receiving:
		how = "does not replicate"
	case s.Problem != "" && s.LagMS != nil && fromMS(*s.LagMS) > usualLag: // such as an applier that has just stopped
	case s.LagMS != nil && !s.lags():
		return nil
	}
	f := finding.StandbyBehind.About(s.group, "the standby of host group %s %s; %s%s", s.group, how, s.loss(), because(s.Problem))
	lasted := s.lasted(finding.StandbyBehind)
	switch {
	case s.OtherRole == api.SiteFrozen:
		f = f.Advise("Run that command once the other site's servers are up.")
	case s.Broken:
		f = f.Advise("Remove the named cause, or give the standby a new copy with `zeroctl site follow %s` there.", s.group)
	case s.Problem != "":
		f = f.Advise("If this lasts, follow the advice that comes with the error.")
	}
	return []api.Finding{noteUntil(f, s.lags() || lasted >= sitePatience || s.Broken)}
}

func (s siteFacts) lags() bool { return s.LagMS != nil && fromMS(*s.LagMS) > sitePatience }

// purgeNears reports whether the lag has used up half of the time for which the source keeps its logs.
func (s siteFacts) purgeNears() bool {
	return s.LagMS != nil && s.PurgeInS != nil && fromMS(*s.LagMS) > movePatience && *s.PurgeInS <= *s.LagMS/1000
}

func (s siteFacts) loss() string {
	if s.LagMS == nil {
		return "the possible loss is unknown"
	}
	return fmt.Sprintf("the possible loss is the last %s of writes", fromMS(*s.LagMS).Round(time.Second))
}

func because(why string) string { return when(why != "", ": "+why) }

// noteUntil keeps a finding from paging before it is due.
func noteUntil(f api.Finding, due bool) api.Finding {
	if !due {
		f.Severity = api.SeverityNote
	}
	return f
}

// copying reports whether a group's servers are being filled with its source's data.
func copying(g *fsm.HostGroup) bool {
	return g.Rewind.Target.IsCopy() && g.Rewind.IsOpen() && g.Rewind.State != fsm.RewindFinishing
}

// opened says what a primary is once it serves. A standby's is never writable.
func opened(g *fsm.HostGroup) string { return cmp.Or(when(g.Site.Writes(), "writable"), "available") }

// withoutPrimary says what the loss of its primary means for a group.
func withoutPrimary(g *fsm.HostGroup) string {
	return cmp.Or(when(g.Site.Role == fsm.SiteStandby, "does not follow its source"), "takes no writes")
}
