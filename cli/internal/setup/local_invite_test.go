package setup

import (
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

func TestAccountsOfALocalProxy(t *testing.T) {
	for _, list := range []string{"", " ", "app,"} {
		if new(Invitation).AddAccounts(list) == nil {
			t.Errorf("%q is accepted", list)
		}
	}
	for _, serversOwn := range []bool{false, true} {
		c := &conf.Config{HostGroups: []conf.HostGroup{{ServerAccounts: serversOwn}}}
		if err := checkLocalAccounts(c, []string{"unlisted"}, new(Result)); (err == nil) != serversOwn {
			t.Errorf("server_accounts %v: %v", serversOwn, err)
		}
	}
}
