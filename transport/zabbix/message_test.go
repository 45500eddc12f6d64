package zabbix

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

var tolerated = map[string]Message{
	` { "host" : 12 , "port":"10", "clock":[], "new":{"host":"}\\"} } `: {Host: "12", Port: 10},

	`{"history data":[{"itemid":"18446744073709551615","clock":"2","ns":"3","value":1.50},{"itemid":1,"value":null,"lastlogsize":0}]}`: {
		History: []Value{{ItemID: 1<<64 - 1, Clock: 2, NS: 3, Value: new("1.50")}, {ItemID: 1, NoNS: true, LastLogSize: new(uint64(0))}},
	},
	`{"history data":[7,null,{},{"itemid":-1},{"itemid":1,"ns":1000000000},{"itemid":1,"ns":4294967297},{"itemid":1,"value":{}},
		{"itemid":1,"clock":1.7e9},{"itemid":1,"clock":-1},{"itemid":2,"ns":0,"value":"a` + "\xff" + `\n\u00e9"}]}`: {
		History: []Value{{ItemID: 2, Value: new("a?\né")}}, Bad: Bad{History: 9},
	},
	`{"data":[{"host":"h","key":"k","clock":5.88},{"host":"h","key":"k","clock":5.0},{"key":"k"}],"request":"sender data"}`: {
		Request: SenderData, Bad: Bad{Values: 1},
		Values: []Value{{Host: "h", Key: "k", Clock: 5, NS: 880e6}, {Host: "h", Key: "k", Clock: 5, NoNS: true}},
	},
	`{"tasks":[{"type":1,"command":"c"}],"tasks":[{"status":0,"parent_taskid":10},{"type":0,"error":"no","parent_taskid":20},{}]}`: {
		Tasks: []Task{{Type: TaskCommand, Command: "c"}, {Type: TaskResult, ParentID: 10}, {Type: TaskResult, ParentID: 20, Status: -1, Info: "no"}},
		Bad:   Bad{Tasks: 1},
	},
	`{"auto registration":[{"port":"1"},{"host":"h","port":""},{"host":"h","port":65536}],"discovery data":"x","tasks":null}`: {
		Registrations: []Registration{{Host: "h"}}, Bad: Bad{Registrations: 2, Discovery: 1},
	},
	`{"interface availability":[{"interfaceid":1},{"interfaceid":1,"available":3}]}`: {Bad: Bad{Availability: 2}},
}

func TestParseTolerates(t *testing.T) {
	for body, want := range tolerated {
		got, err := Parse([]byte(body))
		must(t, err)
		got.Data = nil
		if !reflect.DeepEqual(*got, want) {
			t.Errorf("%s:\n got %+v\nwant %+v", body, *got, want)
		}
	}
}

func batch(record string, n int) string {
	return `{"history data":[` + strings.Repeat(record+",", n-1) + record + `]}`
}

func TestParseRefuses(t *testing.T) {
	for _, body := range []string{"", "null", "[]", `{"a":`, `{"a":1 "b":2}`, "{}{}", batch("{}", MaxRecords+1)} {
		if _, err := Parse([]byte(body)); !errors.Is(err, ErrMessage) {
			t.Errorf("%.40q: %v", body, err)
		}
	}
}

func TestBatchLargerThanAProxySends(t *testing.T) {
	m, err := Parse([]byte(batch(`{"itemid":1}`, 10_001)))
	must(t, err)
	if len(m.History) != 10_001 {
		t.Errorf("got %d values", len(m.History))
	}
}

func TestTasksPrintNoSecret(t *testing.T) {
	m := Message{Tasks: []Task{{Command: "hush", Password: "hush", PrivateKey: "hush"}}}
	if text := fmt.Sprintf("%v %+v %#v", m, m, m); strings.Contains(text, "hush") {
		t.Error(text)
	}
}

func TestParseConfig(t *testing.T) {
	c, err := ParseConfig([]byte(`{"full_sync":1,"macro.secrets":{"data":{}},"new":{"data":[["7",8,null]],"fields":["a","b","c"]}}`))
	must(t, err)
	table, _ := c.Table("new")
	if r := table.Rows()[0]; len(c) != 1 || r.Uint("a") != 7 || r.Text("b") != "8" || r.Text("c") != "" || r.Uint("d") != 0 {
		t.Errorf("got %+v", c)
	}
	for body, want := range map[string]error{
		`{"response":"failed","info":"not found"}`: ErrRefused,
		`{"t":{"fields":["a","b"],"data":[[1]]}}`:  ErrMessage,
		`{"t":{"fields":["a"],"data":[[{}]]}}`:     ErrMessage,
		`{"t":{"fields":["a"],"data":null}}`:       ErrMessage,
		`{"t":{"fields":[],"data":[]}}`:            ErrMessage,
		`{"t":{"data":[]}}`:                        ErrMessage,
		`{}`:                                       nil,
	} {
		if _, err := ParseConfig([]byte(body)); !errors.Is(err, want) {
			t.Errorf("%s: %v", body, err)
		}
	}
}

func BenchmarkParse1000Values(b *testing.B) {
	body := []byte(batch(`{"id":1222,"itemid":31002,"clock":1795264370,"ns":718349625,"value":"4.497559"}`, 1000))
	for b.Loop() {
		_, err := Parse(body)
		must(b, err)
	}
}
