package monitor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The templates 20 and 21 are linked to the host. Template 10 is one level deeper, and closes a cycle.
const testConfig = `{
"hosts":{"fields":["hostid","host","status","tls_psk"],"data":[[1,"zero-keeper-k1",0,"hunter2"],[2,"disabled",1,""],[20,"template",3,""]]},
"interface":{"fields":["interfaceid","hostid","type"],"data":[[5,1,1],[6,1,2]]},
"hosts_templates":{"fields":["hosttemplateid","hostid","templateid"],"data":[[1,1,21],[2,1,20],[3,20,10],[4,10,20]]},
"globalmacro":{"fields":["globalmacroid","macro","value"],"data":[[1,"{$C}","9"],[2,"{$D}","1d"],[3,"{$SECRET}","hunter2"]]},
"hostmacro":{"fields":["hostmacroid","hostid","macro","value"],"data":[
 [1,1,"{$A}","1"],[2,20,"{$A}","9"],[3,21,"{$B}","9"],[4,20,"{$B}","2m"],[5,10,"{$B}","9"],[6,10,"{$C}","3h"]]},
"items":{"fields":["itemid","hostid","type","key_","delay","status"],"data":[
 [1,1,0,"zero.up","{$A}",0],[2,1,0,"zero.keeper.term","{$B}",0],[3,1,0,"zero.group.lag","{$C}",0],["4","1",0,"zero.keeper.role","{$D}",0],
 [5,1,0,"system.run[hunter2]","1s",0],[6,1,18,"zero.up","0",0],[7,1,0,"zero.up","1s",0],[8,1,0,"zero.up","{$SECRET}",0],
 [9,1,0,"zero.up","1m;wd1-5h9",0],[10,1,0,"zero.up","1s",1],[11,2,0,"zero.up","1s",0]]},
"item_preproc":{"fields":["item_preprocid","itemid"],"data":[[1,7]]},
"unknown":{"fields":["id"],"data":[]},"macro.secrets":{}}`

func testPlan(t *testing.T) plan {
	p, err := parsePlan([]byte(testConfig))
	must(t, err)
	return p
}

func TestPlan(t *testing.T) {
	p := testPlan(t)
	h := p["zero-keeper-k1"]
	same(t, "hosts and items", []int{len(p), len(h.Items)}, []int{1, 9})
	same(t, "interfaces", h.Interfaces, []uint64{5})
	same(t, "items", h.Items[:4], []item{{1, 1, "zero.up", ""}, {2, 120, "zero.keeper.term", ""}, {3, 10800, "zero.group.lag", ""}, {4, 86400, "zero.keeper.role", ""}})
	for i, want := range []string{"keys", "type", "preprocessing", "interval", "interval"} {
		if it := h.Items[4+i]; !strings.Contains(it.Problem, want) {
			t.Errorf("%+v: want a problem with the %s", it, want)
		}
	}
	dir := t.TempDir()
	must(t, p.save(dir))
	loaded, err := loadPlan(dir)
	must(t, err)
	same(t, "saved plan", loaded, p)
	data, err := os.ReadFile(filepath.Join(dir, planFile))
	must(t, err)
	same(t, "a secret is on disk", strings.Contains(string(data), "hunter2"), false)
}

func TestIntervalMacroWithAContext(t *testing.T) {
	for delay, want := range map[string]int64{
		`{$A}`: 1, `{$A:"other"}`: 1, `{$A:}`: 1, `{$A:"x"}`: 2, `{$A:x}`: 2, `{$A: "x" }`: 2, `{$A:"y\"}"}`: 3,
		`{$B}`: 4, `{$B:x}`: 0, `{$C}`: 0, `{$C:x}`: 0,
	} {
		p, err := parsePlan(fmt.Appendf(nil, `{"hosts":{"fields":["hostid","host","status"],"data":[[1,"h",0]]},
			"globalmacro":{"fields":["macro","value"],"data":[["{$A:x}","2"],[%q,"3"],[%q,"5"]]},
			"hostmacro":{"fields":["hostid","macro","value"],"data":[[1,"{$A}","1"],[1,"{$B}","4"]]},
			"items":{"fields":["itemid","hostid","key_","delay"],"data":[[1,1,"zero.up",%q]]}}`, `{$A:"y\"}"}`, `{$B:regex:"^x"}`, delay))
		must(t, err)
		if it := p["h"].Items[0]; want == 0 && !strings.Contains(it.Problem, "macro") || want > 0 && (it.Problem != "" || it.Seconds != want) {
			t.Errorf("%s: got %+v, want %d s", delay, it, want)
		}
	}
}

func FuzzParsePlan(f *testing.F) {
	f.Add([]byte(testConfig))
	f.Add([]byte(`{"hosts":{"fields":[],"data":[[]]},"items":{"fields":["itemid"],"data":[[null]]}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		p, _ := parsePlan(body) // empty after an error
		for _, h := range p {
			for _, it := range h.Items {
				if it.ID == 0 || it.Seconds < 1 || it.Seconds > 86400 || knownKey(it.Key) == (it.Problem != "") {
					t.Fatalf("%+v", it)
				}
			}
		}
	})
}
