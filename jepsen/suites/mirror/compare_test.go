package mirror

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// maxShown is how much of a value a message shows.
const maxShown = 200

// compare tells every check of a client that is answered otherwise through the proxy, as "check: difference". It also fails checks that
// show nothing: an error of the server itself is an answer only where the check is called "refused".
func compare(client string, direct, proxied map[string]any, known []difference) []string {
	var bad []string
	names := maps.Clone(direct)
	maps.Copy(names, proxied)
	for _, check := range slices.Sorted(maps.Keys(names)) {
		want, ok := direct[check]
		if !ok {
			bad = append(bad, check+": answered only through the proxy")
			continue
		}
		if !strings.HasPrefix(check, "refused.") {
			if text := failure(want); text != "" {
				bad = append(bad, fmt.Sprintf("%s: the server itself refuses it, so it shows nothing: %s", check, text))
				continue
			}
		}
		got, ok := proxied[check]
		differs := "not answered through the proxy"
		if ok {
			differs = differ("", normal(want), normal(got))
		}
		d := listed(known, client, check)
		switch {
		case differs != "" && d.why == "":
			bad = append(bad, check+": "+differs)
		case differs == "" && d.why != "" && !d.drawn:
			bad = append(bad, fmt.Sprintf("%s: is equal now: take it out of the known differences (%s)", check, d.why))
		}
	}
	for _, d := range known {
		if _, ok := names[d.check]; !ok && slices.Contains(d.clients, client) {
			bad = append(bad, d.check+": a known difference, and no check")
		}
	}
	return bad
}

// failure is the first error in an answer, as text.
func failure(value any) string {
	switch v := value.(type) {
	case map[string]any:
		if e, ok := v["error"]; ok {
			return show(e)
		}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if text := failure(v[key]); text != "" {
				return text
			}
		}
	case []any:
		for _, one := range v {
			if text := failure(one); text != "" {
				return text
			}
		}
	}
	return ""
}

// differ names the first place where two answers differ, or nothing.
func differ(at string, want, got any) string {
	switch w := want.(type) {
	case map[string]any:
		g, ok := got.(map[string]any)
		if !ok {
			break
		}
		keys := maps.Clone(w)
		maps.Copy(keys, g)
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			if d := differ(at+"."+key, w[key], g[key]); d != "" {
				return d
			}
		}
		return ""
	case []any:
		g, ok := got.([]any)
		if !ok || len(g) != len(w) {
			break
		}
		for i := range w {
			if d := differ(fmt.Sprintf("%s[%d]", at, i), w[i], g[i]); d != "" {
				return d
			}
		}
		return ""
	default:
		if want == got {
			return ""
		}
	}
	return strings.TrimSpace(fmt.Sprintf("%s directly %s, through the proxy %s", at, show(want), show(got)))
}

func show(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return err.Error()
	}
	if len(text) > maxShown {
		return fmt.Sprintf("%s… (%d bytes)", text[:maxShown], len(text))
	}
	return string(text)
}

func TestCompare(t *testing.T) {
	known := []difference{{check: "b", clients: []string{"x"}, why: "because"}}
	for _, tt := range []struct {
		name, direct, proxied, want string
	}{
		{"equal", `[1, {"a": null}]`, `[1, {"a": null}]`, ""},
		{"a value", `[1, {"a": [2, 3]}]`, `[1, {"a": [2, 4]}]`, "a: [1].a[1] directly 3, through the proxy 4"},
		{"another length", `[1]`, `[1, 2]`, "a: directly [1], through the proxy [1,2]"},
		{"another type", `"1"`, `1`, `a: directly "1", through the proxy 1`},
		{"a key that is missing", `{"a": 1}`, `{}`, "a: .a directly 1, through the proxy null"},
		{"an error of the server", `[{"error": "no"}]`, `[{"error": "no"}]`, `a: the server itself refuses it, so it shows nothing: "no"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			lines := func(value, b string) map[string]any {
				answers, err := read(fmt.Sprintf("{\"check\":\"a\",\"value\":%s}\n{\"check\":\"b\",\"value\":%s}\n{\"check\":\"end\"}\n", value, b))
				if err != nil {
					t.Fatal(err)
				}
				return answers
			}
			if got := strings.Join(compare("x", lines(tt.direct, "1"), lines(tt.proxied, "2"), known), "\n"); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			got := compare("x", lines(tt.direct, "1"), lines(tt.proxied, "1"), known)
			if len(got) == 0 || !strings.Contains(got[len(got)-1], "b: is equal now") {
				t.Errorf("a known difference that is gone: %q", got)
			}
		})
	}
	if got := compare("x", nil, nil, known); len(got) != 1 || !strings.Contains(got[0], "no check") {
		t.Errorf("a known difference without a check: %q", got)
	}
	if _, err := read(`{"check": "a"}`); err == nil {
		t.Error("a script that ended early is taken for a whole one")
	}
}
