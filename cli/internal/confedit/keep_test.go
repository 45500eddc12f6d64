package confedit

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

func TestSectionsAreKeptInEveryLayout(t *testing.T) {
	const basic = "basic: {config_name: c, user: u}\n"
	const receiver = "{name: dba, kind: mail, address: '${secret:notify.a}'}"
	for _, live := range []string{
		basic + "host_groups:\n  - name: other\n    write: b:1\n  - name: g\n    backup:\n      storage: /b # shared\n# why\n\n      retention: 1209600\n    write: a:1\nnotify:\n- " + receiver + "\n",
		basic + "notify: [" + receiver + "]\nhost_groups:\n- backup: {storage: /b,\n    retention: 1209600}\n  name: g\n  write: a:1\n",
		"{basic: {config_name: c, user: u}, host_groups: [{name: g, write: 'a:1', backup: {storage: /b, retention: 1209600}}], notify: [" + receiver + "]}\n",
	} {
		was, err := conf.Parse([]byte(live), conf.Options{Dev: true})
		if err != nil {
			t.Fatal(err)
		}
		old, _ := was.HostGroup("g")
		for _, file := range []string{
			basic + "host_groups:\n    -   name: g\n        write:\n        - a:1\n# the end",
			basic + "host_groups: [{name: g, write: 'a:1'}, {name: new, write: 'c:1'}]\r\n",
			basic + "host_groups: [{name: renamed, write: 'a:1, a:2'}]\n",
			`{"basic": {"config_name": "c", "user": "u"}, "host_groups": [{"name": "g", "write": ["a:1"]}]}`,
		} {
			text, notes, err := KeepSections(file, live)
			if err != nil {
				t.Fatalf("%v:\n%s\n%s", err, live, file)
			}
			c, _ := conf.Parse([]byte(text), conf.Options{Dev: true})
			want := old.Backup
			want.HostGroup = c.HostGroups[0].Name
			if c.HostGroups[0].Backup != want || !slices.Equal(c.Notify, was.Notify) || len(notes) != 2 || strings.Count(text, "storage") != 1 {
				t.Errorf("%q:\n%s", notes, text)
			}
		}
		own := basic + "host_groups: [{name: g, write: 'a:1', backup: {storage: /other}}]\nnotify: []\n"
		if text, notes, err := KeepSections(own, live); text != own || notes != nil || err != nil {
			t.Errorf("a file with its own sections: %q, %v:\n%s", notes, err, text)
		}
	}
}
