package view

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestVerdict(t *testing.T) {
	note, warning, critical := api.Finding{Severity: api.SeverityNote}, api.Finding{Severity: api.SeverityWarning}, api.Finding{Severity: api.SeverityCritical}
	for _, c := range []struct {
		findings []api.Finding
		want     string
	}{
		{nil, Healthy},
		{[]api.Finding{note}, Healthy},
		{[]api.Finding{note, warning}, Warning},
		{[]api.Finding{{Severity: "of a newer keeper"}}, Warning},
		{[]api.Finding{warning, critical}, Critical},
	} {
		if got := Verdict(c.findings); got != c.want {
			t.Errorf("%+v: %s, want %s", c.findings, got, c.want)
		}
	}
}

func TestDigestOrder(t *testing.T) {
	digests := []api.QueryDigest{
		{ID: "c", QueryFigures: api.QueryFigures{Calls: 1, TotalUS: 50, MaxUS: 50, Rows: 2, Affected: 2}},
		{ID: "b", QueryFigures: api.QueryFigures{Calls: 9, TotalUS: 90, MaxUS: 60, Rows: 3, Errors: 1}},
		{ID: "a"},
	}
	for name, want := range map[string]string{"time": "bca", "calls": "bca", "mean": "cba", "max": "bca", "errors": "bac", "rows": "cba"} {
		s := slices.SortedFunc(slices.Values(digests), DigestOrder(name))
		if got := s[0].ID + s[1].ID + s[2].ID; got != want || !strings.Contains(DigestOrders, name) {
			t.Errorf("%s: %s, want %s and the name in %q", name, got, want, DigestOrders)
		}
	}
	if DigestOrder("size") != nil {
		t.Error("an unknown name has an order")
	}
}
