package hosts

import (
	"context"
	"fmt"
	"strings"
)

// encryptedLink finds TLS between the proxies and the primary, and turns it off and on under load.
func (y *year) encryptedLink() {
	y.linkEncrypted(true)
	// MariaDB probes its idle clients within seconds, and not hours.
	y.on("db1", `! pgrep -x mariadbd || until ss -Hnot 'sport = 3306' | grep -E 'keepalive,[0-9.]+sec'; do [ $SECONDS -lt 20 ] || exit 1; done`)
	y.on("db1", `! grep -rq 'orders\.tls' /var/lib/zero/proxy`)
	y.during("TLS to the servers goes off and on", cost{}, func() {
		y.on("db2", "zeroctl group encrypt orders --off --yes")
		y.linkEncrypted(false)
		y.on("db2", "zeroctl group encrypt orders --yes")
		y.linkEncrypted(true)
	})
	y.on("db3", `zeroctl group encrypt orders --yes -o json | grep '"changed": false'`)
}

// linkEncrypted checks a new session at each proxy, and what status says.
func (y *year) linkEncrypted(want bool) {
	y.Helper()
	for _, host := range y.hosts {
		var name, cipher string
		db := openWith(y.T, y.lab, host+":6033", y.password)
		y.must(db.QueryRowContext(y.ctx, "SHOW SESSION STATUS LIKE 'Ssl_cipher'").Scan(&name, &cipher))
		y.must(db.Close())
		if (cipher != "") != want {
			y.Errorf("the proxy on %s uses the cipher %q, and encryption should be %v", host, cipher, want)
		}
	}
	y.eventually(greenWithin, "status shows the link", func(ctx context.Context) error {
		status, err := y.lab.Run(ctx, y.at(), "zeroctl status")
		if err == nil && strings.Contains(status, "TLS to servers (") == want {
			err = fmt.Errorf("encryption should be %v:\n%s", want, status)
		}
		return err
	})
}
