package ctl

import (
	"encoding/csv"
	"encoding/json"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestExportedTextIsNoFormula(t *testing.T) {
	formulas := []string{"=2*3", "+B2", "+49301234", "-B2", "-2+3", "-Inf", "-5\n=1", "@MAX(1,2)", "\t=1", "\r=1", "  =1", "\ufeff=1", "\x00=1", `"=1`, "＝1", "'=1", "''-x"}
	others := []string{"5", "-5", "-0.25", "-.5", "-1.5E-7", "'-5", "a=1", "'quoted'", " lead", ""}
	texts := append(formulas, others...)
	values := make([]api.HistoryValue, len(texts))
	for i, text := range texts {
		values[i] = api.HistoryValue{Clock: int64(i + 1), Value: text, Unsupported: i%2 == 0}
	}
	export := func(flags string) string {
		f := monitored()
		f.handlers[api.HistoryRead] = say(api.HistoryReadAnswer{Values: values})
		return f.run("monitor history db1 load " + flags).out
	}
	records, err := csv.NewReader(strings.NewReader(export("--csv"))).ReadAll()
	if err != nil || len(records) != len(texts)+1 {
		t.Fatalf("%d records: %v", len(records), err)
	}
	var exact api.HistoryReadAnswer
	if err := json.Unmarshal([]byte(export("-o json")), &exact); err != nil || len(exact.Values) != len(texts) {
		t.Fatalf("%d values: %v", len(exact.Values), err)
	}
	for i, text := range texts {
		want := text
		if i < len(formulas) {
			want = "'" + text
		}
		if got := records[i+1][1]; got != want {
			t.Errorf("CSV has %q for %q, want %q", got, text, want)
		}
		if got := exact.Values[i].Value; got != text {
			t.Errorf("JSON has %q for %q", got, text)
		}
	}
}
