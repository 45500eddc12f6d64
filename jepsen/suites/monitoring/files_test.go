package monitoring

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

const (
	rulesFile     = "../../../cli/deploy/prometheus/alerts.yml"
	dashboardFile = "../../../cli/deploy/grafana/zero.json"
	pageFile      = "../../../docs/operate/monitoring.md"
	metricsFile   = "../../../docs/reference/metrics.md"
	servicesFile  = "../../../docs/extras/services.md"
	casesFile     = "testdata/alerts_test.yml"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

// find returns the distinct matches of the pattern's first group, sorted.
func find(pattern, text string) []string {
	var found []string
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func need(t *testing.T, program string) {
	t.Helper()
	if _, missing := exec.LookPath(program); missing != nil {
		if ci, err := strconv.ParseBool(os.Getenv("CI")); err == nil && ci {
			t.Fatalf("%v, and CI skips nothing", missing)
		}
		t.Skipf("NOT TESTED: %v; run make deps", missing)
	}
}

func TestAlertCases(t *testing.T) {
	t.Parallel()
	need(t, "promtool")
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", casesFile).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

func TestEveryAlertHasACaseAndAdvice(t *testing.T) {
	const alertName = `\b(Zero[A-Z]\w+)`
	rules := read(t, rulesFile)
	want := find(`alert: (\w+)`, rules)
	if got := find(alertName, read(t, casesFile)); len(got) == 0 || !slices.Equal(got, want) {
		t.Errorf("%s names the alerts\n%v, want\n%v", casesFile, got, want)
	}
	for _, name := range find(alertName, read(t, pageFile)) {
		if !slices.Contains(want, name) {
			t.Errorf("%s names %s, which is no alert", pageFile, name)
		}
	}
	for _, rule := range strings.Split(rules, "- alert: ")[1:] {
		name, _, _ := strings.Cut(rule, "\n")
		for _, annotation := range []string{"summary", "description"} {
			if len(find(`(?m)^ +`+annotation+`: "(.+)"$`, rule)) != 1 {
				t.Errorf("%s has no %s", name, annotation)
			}
		}
	}
}

// strict decodes into one of Grafana's types. These types report success as an empty list of errors.
func strict(into interface{ UnmarshalJSONStrict([]byte) error }, data []byte) error {
	err := into.UnmarshalJSONStrict(data)
	if list, ok := errors.AsType[cog.BuildErrors](err); ok && len(list) == 0 {
		return nil
	}
	return err
}

// dashboardQueries reads a dashboard strictly. It returns the queries of the panels and the variables.
func dashboardQueries(text string) ([]string, error) {
	//lint:ignore SA1019 The dashboard uses the classic schema, which older Grafana versions import too.
	var board dashboard.Dashboard
	if err := errors.Join(strict(&board, []byte(text)), board.Validate()); err != nil {
		return nil, err
	}
	var queries []string
	labelValues := regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)
	for _, v := range board.Templating.List {
		if v.Type == dashboard.VariableTypeQuery {
			queries = append(queries, labelValues.ReplaceAllString(*v.Query.String, "count by ($2) ($1)"))
		}
	}
	// The dashboard's strict reader returns no panels and is lenient with these parts, so each part is read separately.
	var raw struct {
		Panels []struct {
			Type                 string
			Options, FieldConfig json.RawMessage
			Targets              []json.RawMessage
		}
	}
	if err := json.Unmarshal([]byte(text), &raw); err != nil {
		return nil, err
	}
	var errs []error
	for _, p := range raw.Panels {
		errs = append(errs, strict(&dashboard.FieldConfigSource{}, p.FieldConfig))
		switch p.Type {
		case "row":
		case "stat":
			errs = append(errs, strict(&stat.Options{}, p.Options))
		case "timeseries":
			errs = append(errs, strict(&timeseries.Options{}, p.Options))
		default:
			errs = append(errs, fmt.Errorf("this test does not know the panel type %q", p.Type))
		}
		for _, target := range p.Targets {
			var query prometheus.Dataquery
			errs = append(errs, strict(&query, target))
			queries = append(queries, query.Expr)
		}
	}
	return queries, errors.Join(errs...)
}

func TestDashboardIsReadStrictly(t *testing.T) {
	text := read(t, dashboardFile)
	queries, err := dashboardQueries(text)
	must(t, err)
	if want := strings.Count(text, `"expr"`) + strings.Count(text, "label_values("); len(queries) != want {
		t.Errorf("found %d of %d queries", len(queries), want)
	}
	for _, word := range []string{"graphTooltip", "includeAll", "gridPos", "legendFormat", "textMode", "unit", "timeseries"} {
		if _, err := dashboardQueries(strings.Replace(text, `"`+word+`"`, `"typo"`, 1)); err == nil {
			t.Errorf("a misspelt %s passes", word)
		}
	}
}
