package phrase

import "testing"

func TestCheckTitle(t *testing.T) {
	for rule, want := range map[string]string{
		"can be killed (R15)":                     "the agent can fence it",
		"candidate can be killed (R15)":           "candidate: the agent can fence it",
		"only recorded replicas acknowledged":     "only semi-sync replicas acknowledged",
		"every datasource is a server of its own": "every address is a different server",
		"an operator promotes an observer":        "an operator promotes a read replica",
		"the primary is gone":                     "the primary is gone",
	} {
		if got := CheckTitle(rule); got != want {
			t.Errorf("CheckTitle(%q) = %q, want %q", rule, got, want)
		}
	}
}
