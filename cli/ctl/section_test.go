package ctl

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/sections"
	"github.com/zerokeeper/zero/transport/api"
)

// store is a fake that keeps sections.
func store() *fake {
	kept := map[string][]byte{}
	f := &fake{}
	f.handlers = map[string]handler{
		api.SectionUpdate: func(body []byte) (any, error) {
			var r api.SectionUpdateRequest
			if err := json.Unmarshal(body, &r); err != nil {
				return nil, err
			}
			answer := api.SectionUpdateAnswer{Index: 1}
			for _, c := range r.Changes {
				key, version := string(c.ID)+"|"+string(c.Section), uint64(1)
				if c.Do == api.DoPut {
					kept[key] = c.Data
				} else if _, ok := kept[key]; !ok {
					version = 0
				}
				if c.Do == api.DoDelete {
					delete(kept, key)
				}
				answer.Versions = append(answer.Versions, version)
			}
			return answer, nil
		},
		api.SectionGet: func(body []byte) (any, error) {
			var r api.SectionRequest
			if err := json.Unmarshal(body, &r); err != nil {
				return nil, err
			}
			data, ok := kept[string(r.ID)+"|"+string(r.Section)]
			if !ok {
				return nil, &api.Error{Code: api.KeyMissing, Msg: "no such section"}
			}
			return api.SectionAnswer{Data: data, Timestamp: moment.Unix(), Index: 1}, nil
		},
	}
	return f
}

// TestSectionsAreBinarySafe puts every byte and gets it back, in each way that
// data goes in and out.
func TestSectionsAreBinarySafe(t *testing.T) {
	all := make([]byte, 256)
	for i := range all {
		all[i] = byte(i)
	}
	all = append(all, '\n')
	f := store()
	for _, put := range []struct {
		name  string
		stdin string
		args  []string
	}{
		{"standard input", string(all), []string{"section", "put", "id", "s"}},
		{"dash", string(all), []string{"section", "put", "id", "s", "-"}},
		{"hex", "", []string{"section", "put", "--hex", hex.EncodeToString([]byte("id")), hex.EncodeToString([]byte("s")), hex.EncodeToString(all)}},
		{"hex from standard input", hex.EncodeToString(all) + "\n", []string{"section", "put", "--hex", hex.EncodeToString([]byte("id")), hex.EncodeToString([]byte("s")), "-"}},
	} {
		t.Run(put.name, func(t *testing.T) {
			if got := (run{fake: f, stdin: put.stdin}).do(put.args...); got.code != 0 {
				t.Fatalf("exit %d: %s", got.code, got.err)
			}
			if got := (run{fake: f}).do("section", "get", "id", "s"); got.out != string(all) {
				t.Errorf("got %d bytes, want %d: %q", len(got.out), len(all), got.out)
			}
			if got := (run{fake: f}).do("section", "get", "--hex", "6964", "73"); got.out != hex.EncodeToString(all)+"\n" {
				t.Errorf("--hex: %s", got.out)
			}
			var answer api.SectionAnswer
			if got := (run{fake: f}).do("section", "get", "id", "s", "-o", "json"); json.Unmarshal([]byte(got.out), &answer) != nil || !bytes.Equal(answer.Data, all) {
				t.Errorf("json: %s", got.out)
			}
		})
	}
	if got := (run{fake: f}).do("section", "put", "--hex", "00ff", "01", ""); got.code != 0 {
		t.Errorf("empty data: exit %d: %s", got.code, got.err)
	}
	if got := (run{fake: f}).do("section", "get", "--hex", "00ff", "01", "--info"); got.code != 0 || got.out != "\n" || !strings.Contains(got.err, "index 1, 0 bytes") {
		t.Errorf("empty data: exit %d: %q %s", got.code, got.out, got.err)
	}
}

func TestSectionsOnATerminal(t *testing.T) {
	f := store()
	if got := (run{fake: f}).do("section", "put", "id", "s", "a\x1b[2Jb"); got.code != 0 {
		t.Fatal(got.err)
	}
	if got := (run{fake: f, tty: true}).do("section", "get", "id", "s"); got.out != "a\\x1b[2Jb\n" {
		t.Errorf("a terminal gets %q", got.out)
	}
}

func TestBadSections(t *testing.T) {
	large := strings.Repeat("x", sections.MaxData+1)
	for _, test := range []struct {
		name  string
		stdin string
		args  []string
		exit  int
		say   string
	}{
		{"missing", "", []string{"section", "get", "id", "s"}, ExitBadInput, "no such section"},
		{"hex id", "", []string{"section", "get", "--hex", "xx", "00"}, ExitBadInput, "ID is not hexadecimal"},
		{"hex section", "", []string{"section", "get", "--hex", "00", "0"}, ExitBadInput, "SECTION is not hexadecimal"},
		{"hex data", "zz", []string{"section", "put", "--hex", "00", "00", "-"}, ExitBadInput, "the standard input is not hexadecimal"},
		{"large", large, []string{"section", "put", "id", "s", "-"}, ExitBadInput, "more than"},
		{"large argument", "", []string{"section", "put", "id", "s", large}, ExitBadInput, "at most"},
		{"delete what is not there", "", []string{"section", "delete", "id", "s"}, ExitBadInput, "no section"},
		{"half a second", "", []string{"section", "put", "id", "s", "a", "--ttl", "1500ms"}, ExitUsage, "whole seconds"},
		{"a TTL below zero", "", []string{"section", "put", "id", "s", "a", "--ttl", "-1s"}, ExitUsage, "whole seconds"},
		{"two conditions", "", []string{"section", "put", "id", "s", "a", "--if-version", "1", "--if-index", "1"}, ExitUsage, "one of them"},
		{"a list with data for people", "", []string{"section", "list", "--data"}, ExitUsage, "-o json"},
		{"a hex prefix", "", []string{"section", "list", "--hex", "x"}, ExitBadInput, "PREFIX is not hexadecimal"},
		{"no JSON", "x", []string{"section", "apply", "-"}, ExitBadInput, "invalid character"},
		{"no changes", "{}", []string{"section", "apply", "-"}, ExitBadInput, "has no changes"},
		{"two objects", `{"changes":[]}{}`, []string{"section", "apply", "-"}, ExitBadInput, "behind the object"},
		{"an unknown member", `{"changes":[{"do":"put","id":"a","section":"b","if":3}]}`, []string{"section", "apply", "-"}, ExitBadInput, "unknown field"},
		{"no section", `{"changes":[{"do":"put","id":"a"}]}`, []string{"section", "apply", "-"}, ExitBadInput, "change 1: id or section is missing"},
		{"no data", `{"changes":[{"do":"put","id":"a","section":"b"}]}`, []string{"section", "apply", "-"}, ExitBadInput, "data is missing"},
		{"null data", `{"changes":[{"do":"put","id":"a","section":"b","data":null}]}`, []string{"section", "apply", "-"}, ExitBadInput, "data is missing"},
		{"an unknown change", `{"changes":[{"do":"move","id":"a","section":"b"}]}`, []string{"section", "apply", "-"}, ExitBadInput, "want put, delete or check"},
		{"both conditions", `{"changes":[{"do":"check","id":"a","section":"b","ifIndex":0,"ifVersion":0}]}`, []string{"section", "apply", "-"}, ExitBadInput, "not both"},
		{"a TTL of no unit", `{"changes":[{"do":"put","id":"a","section":"b","data":"","ttl":"30"}]}`, []string{"section", "apply", "-"}, ExitBadInput, "missing unit"},
		{"data that is no hex", `{"changes":[{"do":"put","id":"00","section":"00","data":"x"}]}`, []string{"section", "apply", "--hex", "-"}, ExitBadInput, "data is not hexadecimal"},
		{"too many", "", []string{"section", "put", "id", "s", "a", "b"}, ExitUsage, "one too many"},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := store()
			got := run{fake: f, stdin: test.stdin}.do(test.args...)
			if got.code != test.exit || !strings.Contains(got.err, test.say) {
				t.Errorf("exit %d, want %d with %q: %s", got.code, test.exit, test.say, got.err)
			}
		})
	}
}

// TestSectionChangesAreSent holds what the flags and the file say to what is sent.
func TestSectionChangesAreSent(t *testing.T) {
	for _, test := range []struct {
		stdin string
		args  []string
		want  string
	}{
		{"", []string{"section", "put", "a", "b", "c", "--ttl", "90s", "--if-index", "0"}, `{"do":"put","id":"YQ==","section":"Yg==","data":"Yw==","ttl":90,"index":0}`},
		{"", []string{"section", "put", "a", "b", "c", "--if-version", "7"}, `{"do":"put","id":"YQ==","section":"Yg==","data":"Yw==","version":7}`},
		{"", []string{"section", "delete", "--hex", "61", "62", "--if-version", "7"}, `{"do":"delete","id":"YQ==","section":"Yg==","version":7}`},
		{`{"changes":[{"do":"put","id":"a","section":"","data":"c","ttl":"1m","ifIndex":5},{"do":"check","id":"a","section":"b","ifVersion":0}]}`, []string{"section", "apply", "-"},
			`{"do":"put","id":"YQ==","section":"","data":"Yw==","ttl":60,"index":5},{"do":"check","id":"YQ==","section":"Yg==","version":0}`},
	} {
		f := store()
		run{fake: f, stdin: test.stdin}.do(test.args...)
		if len(f.calls) != 1 || f.calls[0].Body != `{"changes":[`+test.want+`]}` || !f.calls[0].Write {
			t.Errorf("%q sends %+v, want %s", test.args, f.calls, test.want)
		}
	}
}
