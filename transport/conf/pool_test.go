package conf

import "testing"

func TestPool(t *testing.T) {
	for keys, want := range map[string]struct{ valid, pool, routing bool }{
		"max_conn: 1024": {true, false, false}, "max_conn: 5": {}, "pool: false": {true, false, true},
		"pool: true, max_conn: 5, init_conn: 5": {true, true, true}, "pool: true, max_conn: 0": {}, "pool: true, max_conn: 5, init_conn: 6": {},
	} {
		c, err := Parse([]byte("basic: {config_name: c, user: u, password: '${env:P}'}\nhost_groups:\n- {name: g, write: 'a:1,b:1', "+keys+"}\n"), Options{})
		if (err == nil) != want.valid || err == nil && (c.HostGroups[0].Pool != want.pool || c.NeedsRouting() != want.routing) {
			t.Errorf("%s: %+v, %v", keys, c, err)
		}
	}
}

// TestFalseKeysNeedRouting: an older keeper cannot parse a new key, whatever its value.
func TestFalseKeysNeedRouting(t *testing.T) {
	for _, rest := range []string{
		", client_address: false}", "}\nstop_service: {enabled: false}", "}\nusers: [{name: u, password: '${env:P}', host_group: g, password_hashed: false}]",
		"}\nusers: [{name: u, password: '${env:P}', host_group: g, read_split: false}]", "}\nusers: [{name: u, password: '${env:P}', host_group: g, max_staleness: 0s}]",
	} {
		c, err := Parse([]byte("basic: {config_name: c, user: u, password: '${env:P}'}\nhost_groups:\n- {name: g, write: 'a:1,b:1'"+rest+"\n"), Options{})
		if err != nil || !c.NeedsRouting() {
			t.Errorf("%q passes as an older document: %v", rest, err)
		}
	}
}
