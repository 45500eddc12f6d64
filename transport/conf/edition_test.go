package conf

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const editionOne = "edition: 1\n"

// Fleets rely on these rows. A better default goes into the next edition.
func TestReleasedEditionsNeverChange(t *testing.T) {
	for edition, want := range map[int]string{1: `
switch.auto_failover false true
switch.hung_after 10s 5s
switch.failsafe false true
switch.auto_clone false true delete-data
switch.clone_alone false true
switch.verify_every 0s 7d
stop_service.enabled false true
basic.reads_without_lease forever 30s
basic.unpin_after_routines false true`, 2: `
switch.failovers_per_hour 0 5
planned work is critical planned work is a note
an old file warns an old file is refused
a clone needs room a clone makes room delete-data
binary logs go by age binary logs also go for space delete-data`, 3: `
host_groups[].server_accounts false true admit-accounts
triggers and functions need SUPER applications create triggers and functions
a refused replay disconnects a refused replay is a deadlock`} {
		got := ""
		for _, d := range defaults {
			if d.Edition == edition {
				got += "\n" + strings.TrimSpace(strings.Join([]string{d.Key, d.Old, d.New, d.Consent}, " "))
			}
		}
		if got != want {
			t.Errorf("edition %d has become%s", edition, got)
		}
	}
}

// behaviour is a Config without what tells how it was written.
func behaviour(c *Config) *Config {
	c.Edition, c.explicit, c.digest, c.Warnings = 0, nil, "", nil
	return c
}

// An edition equals its keys written out, and each of them yields to an explicit key.
func TestEveryDefault(t *testing.T) {
	last := 1
	for _, d := range defaults {
		if d.Edition < last || d.Edition > NewestEdition || d.Doc == "" || d.Old != d.valueIn(d.Edition-1) ||
			d.Consent != "" && !slices.Contains(Consents(), d.Consent) {
			t.Fatalf("a bad row: %+v", d)
		}
		last = d.Edition
		if d.Key == "" {
			continue
		}
		if !strings.HasPrefix(keyByPath[d.Key].Default, d.valueIn(0)) {
			t.Errorf("%s: the schema's default is %q", d.Key, keyByPath[d.Key].Default)
		}
		head, written := fmt.Sprintf("edition: %d\n", d.Edition), map[string]string{}
		for _, other := range defaults {
			if other.Edition <= d.Edition && other.Key != "" {
				written[other.Key] = other.New
			}
		}
		for _, own := range []map[string]string{nil, {d.Key: d.Old}} {
			if own != nil {
				written[d.Key] = d.Old
			}
			got, want := behaviour(mustParse(t, head+schemaDoc(own, ""))), behaviour(mustParse(t, schemaDoc(written, "")))
			got.HostGroups, want.HostGroups = got.HostGroups[1:], want.HostGroups[1:] // schemaDoc leaves the first alone
			if !reflect.DeepEqual(got, want) {
				t.Errorf("with %v:\n%+v, want\n%+v", own, got, want)
			}
		}
	}
}

// The newest edition adds no error and no warning, and an older proxy gets its values as keys.
func TestEditionSuitsEveryDocument(t *testing.T) {
	documents := []string{minimal, minimal + "switch: {}\nstop_service: {enabled: no}\n", minimal + "switch: {auto_clone: false}\n", example(t)}
	for path, value := range sample {
		if path != editionKey {
			documents = append(documents, schemaDoc(map[string]string{path: value, needs[path]: sample[needs[path]]}, ""))
		}
	}
	for _, plain := range documents {
		raised := fmt.Sprintf("%sedition: %d\n", plain, NewestEdition)
		for _, w := range mustParse(t, raised).Warnings {
			if !slices.Contains(mustParse(t, plain).Warnings, w) {
				t.Errorf("a new warning, %s, for\n%s", w, raised)
			}
		}
		sent := ForProxies([]byte(raised))
		older := proxiesView(newerComment.ReplaceAll(level20Comment.ReplaceAll(accountsComment.ReplaceAll(sent, nil), []byte("$1")), []byte("$1")))
		if older.Edition != 0 || !reflect.DeepEqual(older, behaviour(proxiesView([]byte(raised)))) || proxiesView(FromKeepers(sent)).Edition != NewestEdition {
			t.Fatalf("proxies get\n%s", sent)
		}
	}
}

func TestEditionOfAProxy(t *testing.T) {
	if c := proxiesView(FromKeepers([]byte(editionMark + "edition: 99\n" + minimal))); c == nil || c.Edition != NewestEdition {
		t.Errorf("under newer keepers: %+v", c)
	}
	for head, want := range map[string]int{editionMark + editionOne: 0, "'edition': \"01\" # ours\n": 1} {
		if sent := ForProxies([]byte(head + minimal)); proxiesView(FromKeepers(sent)).Edition != want || proxiesView(sent).Edition != 0 {
			t.Errorf("%q is sent as\n%s", head, sent)
		}
	}
}

func TestBadEdition(t *testing.T) {
	for value, want := range map[string]string{
		"0": "left out", "-1": "at least 1", "2027": "upgrade it", "1.5": "whole number", "newest": "whole number", "[1]": "not a list", "": "no value",
		"1\nswitch:": "switch: has no value", "1\nswitch: 3": "must be a mapping", "1\nswitch:\n  failsafe:": "failsafe: has no value",
		"1\nswitch: {edition: 1}": "top level",
	} {
		_, err := Parse([]byte(minimal+"edition: "+value+"\n"), Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", value, err)
		}
	}
}

func TestEditionEffects(t *testing.T) {
	released := defaults
	defer func() { defaults = released }()
	defaults = []Default{
		{1, "switch.auto_clone", "false", "true", deleteData, "Clones."},
		{1, "users[].require_tls", "false", "true", "", "Encrypts."},
		{1, "", "listed users", "all accounts", admitAccounts, "Admits."},
	}
	const (
		off    = "switch: {auto_clone: off}\n"
		clones = "switch.auto_clone for g: from false to true delete-data;"
		others = "users[].require_tls for app: from false to true ;behaviour: from listed users to all accounts admit-accounts;"
	)
	own := strings.Replace(minimal, "users:", "- {name: h, write: 'a:1', switch: {auto_clone: 0}}\nusers:", 1)
	words := func(list []Effect) (text string) {
		for _, e := range list {
			text += fmt.Sprintf("%s %s;", e, e.Consent)
		}
		return text
	}
	for name, c := range map[string]struct{ live, next, changed, explicit string }{
		"no edition":       {minimal + off, minimal, "", ""},
		"raised":           {minimal, editionOne + minimal, clones + others, ""},
		"a global key":     {minimal + off, editionOne + minimal + off, others, "switch.auto_clone for g: false ;"},
		"a group's key":    {own, editionOne + own, clones + others, "switch.auto_clone for h: false ;"},
		"in a key's place": {minimal + "switch: {auto_clone: yes}\n", editionOne + minimal, others, ""},
		"a key goes later": {editionOne + minimal + off, editionOne + minimal, clones, ""},
		"a new user":       {editionOne + minimal, editionOne + strings.Replace(minimal, "app", "web", 1), "", ""},
		"lowered": {editionOne + minimal, minimal,
			"switch.auto_clone for g: from true to false ;users[].require_tls for app: from true to false ;behaviour: from all accounts to listed users ;", ""},
	} {
		changed, explicit := EditionEffects(mustParse(t, c.live), mustParse(t, c.next))
		if words(changed) != c.changed || words(explicit) != c.explicit {
			t.Errorf("%s: changed %q, explicit %q", name, words(changed), words(explicit))
		}
	}
	c := mustParse(t, editionOne+own)
	if !c.Users[0].RequireTLS || !c.HostGroups[0].Switch.AutoClone || c.HostGroups[1].Switch.AutoClone {
		t.Errorf("the rows give %+v", c)
	}
	if lines := Removals(c, mustParse(t, own)); len(lines) != 4 || !strings.HasSuffix(lines[3], "Admits.") {
		t.Errorf("an old file removes %q", lines)
	}
}
