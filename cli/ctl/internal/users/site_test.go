package users

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

func TestStandbyLacksAUsersKeys(t *testing.T) {
	for _, test := range []struct {
		u              *editor
		networks, want string
	}{
		{&editor{replay: true}, "socket", ""},
		{&editor{followed: true}, "", ""},
		{&editor{followed: true, replay: true}, "", "`zeroctl site follow orders` there."},
		{&editor{followed: true}, "socket", "site follow"},
	} {
		got := test.u.standbyLacks(conf.User{Name: "web", HostGroup: "orders", Networks: test.networks})
		if !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%q, want %q", got, test.want)
		}
	}
}
