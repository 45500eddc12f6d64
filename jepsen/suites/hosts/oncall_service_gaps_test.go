package hosts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// addressInGaps pulls cables while a client at the service address awaits an answer.
func (y *year) addressInGaps() {
	if !*long && *onlyEvents == "" {
		return
	}
	y.types("proxy/addresses.md", "The virtual IP")
	y.awaitHolderBesideReplica()
	holder, primary := y.holder(), y.primary()
	y.must(y.lab.Cut(primary))
	y.on(primary, "timeout 30 sh -c 'until ip address | grep "+serviceIP+"/; do sleep 0.05; done'")
	y.must(y.lab.Cut())
	if now := y.holder(); now != holder {
		y.Errorf("a gap at %s has moved the address from %s to %s", primary, holder, now)
	}
	y.green()

	y.resetsClient("a gap at the holder", func(holder string) {
		y.must(y.lab.Cut(holder))
		y.eventually(failoverWithin, "a second holder", func(context.Context) error {
			if hosts := y.having(serviceIP); len(hosts) < 2 {
				return fmt.Errorf("%v have the address", hosts)
			}
			return nil
		})
		y.must(y.lab.Cut())
	})
	y.resetsClient("a killed zeroaddress", func(holder string) {
		y.on(holder, "systemctl kill --signal=KILL zeroaddress; "+untilReleased)
	})
	y.wrongPort()
	y.on("db1", setService+"none")
	y.nobodyHas(serviceIP)
}

// wrongPort plays an application that has changed only its host name, before the defaults version that redirects port 3306.
func (y *year) wrongPort() {
	y.on("db1", "zeroctl config push <(zeroctl config show | sed 's/^edition: .*/edition: 3/') --yes")
	y.soon(y.holder(), "! nft list tables | grep zero_address")
	conn, err := (&net.Dialer{Timeout: failoverWithin}).DialContext(y.ctx, "tcp", serviceIP+":3306")
	y.must(err)
	defer conn.Close()
	y.names("uses port 3306 instead of")
	y.on("db1", "zeroctl config edition --raise --allow delete-data,admit-accounts --yes")
}

// resetsClient requires that a waiting client learns of a move. Like many connectors, it sends no keepalive in that time.
func (y *year) resetsClient(what string, move func(holder string)) {
	y.Helper()
	holder := y.holder()
	if holder == y.primary() {
		y.switchTo(y.other(holder))
	}
	db := y.atServiceAddress()
	defer db.Close()
	ctx, cancel := context.WithTimeout(y.ctx, time.Minute)
	defer cancel()
	ended, query := make(chan error, 1), "DO SLEEP(90), '"+what+"'"
	go func() {
		_, err := db.ExecContext(ctx, query)
		ended <- err
	}()
	y.soon(y.primary(), y.serverName()+" -e 'SHOW PROCESSLIST' | grep '"+what+"'")
	move(holder)
	moved := time.Now()
	report, err := y.Logf, <-ended
	if err == nil || errors.Is(err, context.DeadlineExceeded) {
		report = y.Errorf
	}
	report("%.1f s after %s the client got: %v", time.Since(moved).Seconds(), what, err)
	y.green()
}
