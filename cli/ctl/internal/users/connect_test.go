package users

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestConnectionStrings(t *testing.T) {
	proxies := []api.Proxy{{Address: "a:1"}, {Address: "b:1", Connected: true}, {Address: "b:1", InstanceOf: "b"}, {Address: "127.0.0.1:1", Connected: true}}
	pods := []api.Proxy{{Address: "10.1.0.7:3306"}, {Address: "10.1.0.8:3306", Behind: "zero.shop.svc:3306"}}
	for _, c := range []struct {
		got  *connectionStrings
		want string
	}{
		{connectTo(entrances("[fd00::9]:6033", proxies), "mysql", "a@b", "x;y"), `mysql://a%40b:PASSWORD@[fd00::9]:6033/x;y
jdbc:mysql://[fd00::9]:6033/x%3By?user=a%40b&connectTimeout=10000&socketTimeout=120000
mysql:host=[fd00::9];port=6033;dbname=x;;y
mysql --host=fd00::9 --port=6033 '--user=a@b' --password '--database=x;y'`},
		{connectTo(entrances("", proxies), "mariadb", "app", "shop"), "jdbc:mariadb:sequential://b:1,a:1/shop?user=app&connectTimeout=2000&tcpKeepIdle=5&tcpKeepInterval=2&tcpKeepCount=10"},
		{connectTo(entrances("", pods), "mariadb", "app", ""), "mysql:host=zero.shop.svc;port=3306"},
	} {
		for want := range strings.SplitSeq(c.want, "\n") {
			if !slices.Contains([]string{c.got.URL, c.got.JDBC, c.got.PDO, c.got.CLI}, want) {
				t.Errorf("%+v lacks %s", c.got, want)
			}
		}
	}
	if got := connectTo(entrances("", nil), "mysql", "app", ""); got != nil {
		t.Errorf("without a proxy: %+v", got)
	}
}
