package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/retention"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// pushWait is how long the proxies have to apply a version.
const pushWait = 10 * time.Second

// editor is the page on which an operator changes the configuration.
type editor struct {
	Cluster, Base, Content string
	Errors                 []string
}

func loadEditor(r *request) (*editor, error) {
	live, err := readNow[api.ConfigShowAnswer](r, api.ConfigShow, api.ConfigShowRequest{Cluster: r.query.Get("cluster")})
	return &editor{Cluster: live.Cluster, Base: live.ConfigID, Content: live.Content}, err
}

// previewPush shows what a push would do. If the text cannot be pushed, the editor returns with it and the errors.
func previewPush(w http.ResponseWriter, r *request, params url.Values) {
	push, err := planPush(r, params)
	if err != nil {
		showEditor(w, r, params, strings.Split(explain(err), "\n"))
		return
	}
	r.render(w, http.StatusOK, "act", configPage(r.form("push", params, push)))
}

// showEditor returns to the editor with the text of a form.
func showEditor(w http.ResponseWriter, r *request, params url.Values, problems []string) {
	r.render(w, http.StatusOK, "edit", configPage(&editor{params.Get("cluster"), params.Get("base"), params.Get("content"), problems}))
}

func configPage(data any) page {
	return page{Title: "Configuration", Section: "Configuration", Still: true, Data: data}
}

func planPush(r *request, params url.Values) (*plan, error) {
	live, err := readNow[api.ConfigShowAnswer](r, api.ConfigShow, api.ConfigShowRequest{Cluster: params.Get("cluster")})
	if err != nil {
		return nil, err
	}
	if base := params.Get("base"); base != live.ConfigID {
		return nil, api.Errorf(api.Conflict, "you edited version %s, but %s has published %s since: repeat your change there", base, live.Author, live.ConfigID)
	}
	content := params.Get("content")
	if !strings.Contains(live.Content, "\r\n") {
		content = strings.ReplaceAll(content, "\r\n", "\n") // browsers send every line's end as CRLF
	}
	content, err = confedit.WithAddresses(content, func() ([]api.Agent, []api.Group, error) { return r.view.Agents, r.view.Groups, nil })
	if err != nil {
		return nil, api.Errorf(api.ConfigCheck, "%v", err)
	}
	if err := checkTyped(&live, content); err != nil {
		return nil, err
	}
	content, notes, err := confedit.KeepSections(content, live.Content)
	if err != nil {
		return nil, api.Errorf(api.ConfigCheck, "%v", err)
	}
	for i, note := range notes {
		notes[i] = "the text " + note
	}
	if content == live.Content {
		return nil, api.Errorf(api.BadRequest, "%s", strings.Join(append(notes, "the text equals the live version "+live.ConfigID), "\n"))
	}
	p, err := r.planPublishing(&live, content)
	if err != nil {
		return nil, err
	}
	p.Warnings = append(p.Warnings, notes...)
	p.Title, p.Button = "Publish a new version of "+live.Cluster, "Publish"
	p.words = []string{"config", "push", "zero.yaml", "--expect", live.ConfigID}
	return p.publishes(api.ConfigPush, func(comment string) any {
		return api.ConfigPushRequest{Content: content, Comment: comment, Expect: live.ConfigID, WaitMS: pushWait.Milliseconds(), ConfirmRetention: p.confirms}
	}), nil
}

func planRollback(r *request, params url.Values) (*plan, error) {
	live, err := readNow[api.ConfigShowAnswer](r, api.ConfigShow, api.ConfigShowRequest{Cluster: params.Get("cluster")})
	if err != nil {
		return nil, err
	}
	old, err := readNow[api.ConfigShowAnswer](r, api.ConfigShow, api.ConfigShowRequest{Cluster: live.Cluster, ConfigID: params.Get("version"), ForRollback: true})
	if err != nil {
		return nil, err
	}
	if old.Content == live.Content {
		return nil, api.Errorf(api.Conflict, "the live version %s has the content of version %s already", live.ConfigID, old.ConfigID)
	}
	p, err := r.planPublishing(&live, old.Content)
	if err != nil {
		return nil, err
	}
	p.Title, p.Button = "Roll "+live.Cluster+" back to version "+old.ConfigID, "Roll back"
	p.words = []string{"config", "rollback", old.ConfigID, "--cluster", live.Cluster}
	return p.publishes(api.ConfigRollback, func(comment string) any {
		return api.ConfigRollbackRequest{
			Cluster: live.Cluster, ConfigID: old.ConfigID, Comment: comment, Expect: live.ConfigID, WaitMS: pushWait.Milliseconds(), ConfirmRetention: p.confirms,
		}
	}), nil
}

// parseBoth returns the meaning of the live version and of a text that would replace it.
func parseBoth(live *api.ConfigShowAnswer, content string, options conf.Options) (was, next *conf.Config, err error) {
	if was, err = conf.Parse([]byte(live.Content), conf.Options{Dev: true}); err != nil {
		return nil, nil, api.Errorf(api.ConfigCheck, "this zeroctl cannot read the live version %s, so upgrade it: %v", live.ConfigID, err)
	}
	if next, err = conf.Parse([]byte(content), options); err != nil {
		return nil, nil, api.Errorf(api.ConfigCheck, "%v", err)
	}
	return was, next, nil
}

// checkTyped refuses what only a stored version may have: a literal password, or a value with two readings.
func checkTyped(live *api.ConfigShowAnswer, content string) error {
	was, next, err := parseBoth(live, content, conf.Options{})
	if err != nil {
		return err
	}
	if err := conf.CheckUnits(was, next); err != nil {
		return api.Errorf(api.ConfigCheck, "%v", err)
	}
	return nil
}

// planPublishing says what would follow if content replaced the live version.
func (r *request) planPublishing(live *api.ConfigShowAnswer, content string) (*plan, error) {
	was, next, err := parseBoth(live, content, conf.Options{Dev: true})
	if err != nil {
		return nil, err
	}
	if next.Name != live.Cluster {
		return nil, api.Errorf(api.ConfigCheck, "config_name is %s, and this cluster is %s: add a cluster with `zeroctl config push`", next.Name, live.Cluster)
	}
	p := &plan{
		Reason: reasonComment, Back: link("config", "cluster", live.Cluster), saw: live.ConfigID,
		Effect:   "It replaces version " + live.ConfigID + " on every proxy of the cluster. No primary moves.",
		Warnings: conf.Removals(was, next), Effects: append(additions(was, next), ruleChanges(was, next)...), Diff: diffOf(live.Content, content),
	}
	backups := retention.Of(was, live.UnconfirmedRetention, next, func(policy api.BackupPolicy) (api.ExpiryCount, error) {
		return readNow[api.ExpiryCount](r, api.BackupExpiry, policy)
	})
	p.Warnings, p.confirms = append(p.Warnings, backups.Lines...), backups.Confirmation()
	p.Grave = len(p.Warnings)+len(conf.Doubts(was, next)) > 0
	for _, w := range next.Warnings {
		p.Warnings = append(p.Warnings, w.String())
	}
	for i := range next.HostGroups {
		g := &next.HostGroups[i]
		if now, err := r.group(g.Name); err == nil {
			addresses := make([]string, len(now.Datasources))
			for i, d := range now.Datasources {
				addresses[i] = d.Address
			}
			_, warnings, err := conf.Remap(addresses, now.Writable, now.OpenSwitch != "", g.Addresses(), g.GivenActive())
			if err != nil {
				return nil, api.Errorf(api.ConfigCheck, "host group %s: %s", g.Name, strings.TrimPrefix(err.Error(), "remap: "))
			}
			for _, w := range warnings {
				p.Warnings = append(p.Warnings, "host group "+g.Name+": "+w)
			}
		}
	}
	return p, nil
}

// additions words the changes of groups, servers and users that conf.Removals leaves out.
func additions(was, next *conf.Config) (lines []string) {
	for i := range next.HostGroups {
		g := &next.HostGroups[i]
		old, known := was.HostGroup(g.Name)
		if !known {
			lines = append(lines, fmt.Sprintf("adds host group %s (%s)", g.Name, strings.Join(g.Addresses(), ", ")))
			continue
		}
		for _, address := range keep(g.Addresses(), func(a string) bool { return old.IndexOf(a) < 0 }) {
			lines = append(lines, fmt.Sprintf("adds server %s to host group %s", address, g.Name))
		}
	}
	groupOf := map[string]string{}
	for _, u := range was.Users {
		groupOf[u.Name] = u.HostGroup
	}
	for _, u := range next.Users {
		if group, known := groupOf[u.Name]; !known {
			lines = append(lines, fmt.Sprintf("adds user %s to host group %s", u.Name, u.HostGroup))
		} else if group != u.HostGroup {
			lines = append(lines, fmt.Sprintf("moves user %s from host group %s to %s", u.Name, group, u.HostGroup))
		}
	}
	return lines
}

// graveRules are the rules that decide whether a primary moves, and whether a write can be lost. Each words the change to a group's value.
var graveRules = []func(*conf.HostGroup) string{
	func(g *conf.HostGroup) string {
		return turns(g.EnableSwitch && g.Switch.AutoFailover, "automatic failover")
	},
	func(g *conf.HostGroup) string { return turns(g.Switch.Failsafe, "failsafe") },
	func(g *conf.HostGroup) string { return turns(g.Switch.AutoClone, "automatic clones") },
	func(g *conf.HostGroup) string {
		if g.Switch.Policy == conf.PolicyAvailable {
			return "lets a failover lose acknowledged writes (policy available)"
		}
		return "refuses a failover that might lose a write (policy lossless)"
	},
}

func turns(on bool, what string) string {
	if on {
		return "turns " + what + " on"
	}
	return "turns " + what + " off"
}

// namedGroups is how many groups a line of ruleChanges names.
const namedGroups = 5

// ruleChanges words the changes of graveRules. One line of a document can change them for every group.
func ruleChanges(was, next *conf.Config) (lines []string) {
	groupsOf := map[string][]string{}
	for i := range next.HostGroups {
		g := &next.HostGroups[i]
		old, known := was.HostGroup(g.Name)
		for _, rule := range graveRules {
			if change := rule(g); known && change != rule(old) {
				groupsOf[change] = append(groupsOf[change], g.Name)
			}
		}
	}
	for _, change := range slices.Sorted(maps.Keys(groupsOf)) {
		groups := groupsOf[change]
		line := change + " for " + strings.Join(groups[:min(len(groups), namedGroups)], ", ")
		if more := len(groups) - namedGroups; more > 0 {
			line += " and " + view.Count(more, "more group", "more groups")
		}
		lines = append(lines, line)
	}
	return lines
}

// publishes makes p send a push or a rollback. A proxy that does not apply the version makes it an error.
func (p *plan) publishes(name string, body func(comment string) any) *plan {
	p.do = func(ctx context.Context, write Writer, comment string) (outcome, error) {
		var pushed api.ConfigPushAnswer
		if err := write(ctx, name, body(comment), &pushed); err != nil {
			return outcome{}, err
		}
		var refusers []string
		for _, ack := range pushed.Proxies {
			if !ack.Applied {
				refusers = append(refusers, fmt.Sprintf("Proxy %s did not apply it: %s.", ack.ID, ack.Error))
			}
		}
		said := []string{"Version " + pushed.ConfigID + " is live."}
		if pushed.RolledBack != "" {
			said = []string{fmt.Sprintf("Version %s was refused, and version %s with the content from before is live.", pushed.ConfigID, pushed.RolledBack)}
		}
		if pushed.RolledBack != "" || len(refusers) > 0 {
			return outcome{}, partOutcome{errors.New(strings.Join(slices.Concat(said, refusers), " "))}
		}
		said = append(said, view.Count(len(pushed.Proxies), "proxy has", "proxies have")+" applied it.")
		for _, w := range pushed.Warnings {
			said = append(said, sentence(w))
		}
		return outcome{p.Back, strings.Join(said, " ")}, nil
	}
	return p
}
