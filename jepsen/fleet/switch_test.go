package fleet

import "testing"

func TestOnlyASwitchThatTouchedNothingIsAskedForAgain(t *testing.T) {
	rolledBack := func(in string) string {
		return `{"switch":{"id":"g-1","state":"rolled-back","steps":[{"state":"` + in + `"},{"state":"rolled-back"}]}}`
	}
	for _, c := range []struct {
		result          Result
		done, untouched bool
	}{
		{result: Result{Stdout: `{"switch":{"id":"g-1","state":"done"}}`}, done: true},
		{result: Result{Code: exitRefused, Stdout: `{"error":{}}`}, untouched: true},
		{result: Result{Code: 1, Stdout: rolledBack("preflight")}, untouched: true},
		{result: Result{Code: 1, Stdout: rolledBack("fencing")}},
		{result: Result{Code: exitRefused, Stdout: rolledBack("stopping")}},
		{result: Result{Code: 2, Stdout: `{"error":{}}`}},
		{result: Result{Stdout: "no JSON"}},
	} {
		if _, untouched, err := readSwitch(c.result); untouched != c.untouched || (err == nil) != c.done {
			t.Errorf("%+v: untouched %v, %v", c.result, untouched, err)
		}
	}
}
