package check

import (
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/transport/clip"
)

// maxProblems bounds how many problems a verdict spells out, and maxProblem the bytes of each.
const (
	maxProblems = 20
	maxProblem  = 600
)

// Verdict is what a checker found.
type Verdict struct {
	OK bool `json:"ok"`
	// Unknown: the checker could not decide. OK is false then; Problems says why.
	Unknown  bool           `json:"unknown,omitempty"`
	Problems []string       `json:"problems,omitempty"` // a bounded number, each of bounded length
	Stats    map[string]any `json:"stats,omitempty"`    // the checker's counts, strings and durations
}

// ErrVerdict is the base of what [Verdict.Err] returns.
var ErrVerdict = errors.New("the check failed")

// Err returns the problems as an error, or nil if the verdict is OK.
func (v Verdict) Err() error {
	if v.OK {
		return nil
	}
	what := "violation"
	if v.Unknown {
		what = "undecided"
	}
	return fmt.Errorf("%w: %s: %s", ErrVerdict, what, strings.Join(v.Problems, "; "))
}

// finding gathers a verdict.
type finding struct {
	unknown  bool
	problems []string
	more     int
	stats    map[string]any
}

func newFinding() *finding { return &finding{stats: make(map[string]any)} }

// problem records a violation.
func (f *finding) problem(format string, args ...any) {
	if len(f.problems) >= maxProblems {
		f.more++
		return
	}
	f.problems = append(f.problems, clip.Marked(fmt.Sprintf(format, args...), maxProblem+len("…")))
}

// undecided records why the checker cannot decide.
func (f *finding) undecided(format string, args ...any) {
	f.unknown = true
	f.problem(format, args...)
}

func (f *finding) stat(name string, value any) { f.stats[name] = value }

func (f *finding) verdict() Verdict {
	v := Verdict{OK: len(f.problems) == 0, Unknown: f.unknown, Problems: f.problems, Stats: f.stats}
	if f.more > 0 {
		v.Problems = append(v.Problems, fmt.Sprintf("and %d more", f.more))
	}
	return v
}

// Join combines named verdicts, sorted by name. The result is OK if all are.
func Join(verdicts map[string]Verdict) Verdict {
	f := newFinding()
	if len(verdicts) == 0 {
		f.undecided("nothing was checked")
	}
	for _, name := range sorted(verdicts) {
		v := verdicts[name]
		f.unknown = f.unknown || v.Unknown
		for _, p := range v.Problems {
			f.problem("%s: %s", name, p)
		}
		if !v.OK && len(v.Problems) == 0 {
			f.problem("%s: not OK", name)
		}
		f.stat(name, v.Stats)
	}
	return f.verdict()
}

// few formats the first elements of a list.
func few(list []string) string {
	const most = 10
	if len(list) <= most {
		return strings.Join(list, ", ")
	}
	return strings.Join(list[:most], ", ") + ", …"
}
