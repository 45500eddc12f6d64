package testkit

import "testing"

func TestNeed(t *testing.T) {
	for ci, want := range map[string]string{"": "skip", "false": "skip", "true": "fatal"} {
		t.Setenv("CI", ci)
		rec := &recorder{}
		Need(rec, "sh", "no-such-program")
		if rec.said != want {
			t.Errorf("CI=%q: %q, want %q", ci, rec.said, want)
		}
	}
}

// recorder is a TB that remembers how a test was ended.
type recorder struct {
	TB
	said string
}

func (r *recorder) Helper()               {}
func (r *recorder) Fatalf(string, ...any) { r.end("fatal") }
func (r *recorder) Skipf(string, ...any)  { r.end("skip") }
func (r *recorder) end(how string) {
	if r.said == "" { // a real TB does not come back from either
		r.said = how
	}
}
