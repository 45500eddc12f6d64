package mariadb

import (
	"cmp"
	"maps"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestEveryKindOfFilter(t *testing.T) {
	t.Parallel()
	_, b, _ := servers(t)
	b.exec(t, "STOP SLAVE")
	s := b.server(t)
	has := func(want map[string]string) {
		t.Helper()
		filters, view := must[map[string]string](t)(s.Filters(t.Context())), must[api.ClientView](t)(s.ClientView(t.Context()))
		if !maps.Equal(filters, want) || !maps.Equal(view.Filters, want) {
			t.Errorf("the filters are %v, and %v in the client view; want %v", filters, view.Filters, want)
		}
	}
	for _, c := range []struct{ name, value, set, unset string }{
		{name: "replicate_do_db", value: "app"},
		{name: "replicate_ignore_db", value: "billing"},
		{name: "replicate_do_table", value: "app.t"},
		{name: "replicate_ignore_table", value: "app.t"},
		{name: "replicate_wild_do_table", value: "app.%"},
		{name: "replicate_wild_ignore_table", value: "billing.%"},
		{name: skipMarked, value: "FILTER_ON_MASTER", unset: "SET GLOBAL " + skipMarked + "=REPLICATE"},
		{"replicate_ignore_server_ids", "77", "CHANGE MASTER TO IGNORE_SERVER_IDS=(77)", "CHANGE MASTER TO IGNORE_SERVER_IDS=()"},
		{"replicate_do_domain_ids", "5", "CHANGE MASTER TO DO_DOMAIN_IDS=(5)", "CHANGE MASTER TO DO_DOMAIN_IDS=()"},
		{"replicate_ignore_domain_ids", "5", "CHANGE MASTER TO IGNORE_DOMAIN_IDS=(5)", "CHANGE MASTER TO IGNORE_DOMAIN_IDS=()"},
		{"side.replicate_ignore_server_ids", "77", "CHANGE MASTER 'side' TO MASTER_HOST='127.0.0.1', MASTER_PORT=1, IGNORE_SERVER_IDS=(77)", "RESET SLAVE 'side' ALL"},
	} {
		b.exec(t, cmp.Or(c.set, "SET GLOBAL "+c.name+"='"+c.value+"'"))
		has(map[string]string{c.name: c.value})
		b.exec(t, cmp.Or(c.unset, "SET GLOBAL "+c.name+"=''"))
	}
	has(nil)
}
