package tasks

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestFilteredReplicaIsNotCopied(t *testing.T) {
	filtered := func(s *server) {
		s.Clients = &api.ClientView{Filters: map[string]string{"binlog_ignore_db": "billing"}}
	}
	for _, choose := range []func(v view, named string) (string, error){
		view.backupSource,
		func(v view, named string) (string, error) { return v.donor("x", named) },
	} {
		decide(t, func(v view) (string, error) { return choose(v, "") }, []decision{
			{"no filter", on("b", func(s *server) { s.Clients = &api.ClientView{} }), "b"},
			{"another replica", on("b", filtered), "c"},
			{"the primary has all data", on("abc", filtered), "a"},
		})
		decide(t, func(v view) (string, error) { return choose(v, "b") }, []decision{
			{"named", on("b", filtered), "b is a filtered replica (binlog_ignore_db=billing)"},
		})
	}
}
