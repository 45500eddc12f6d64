package hosts

import (
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/tcpalive"
)

// lostProxy cuts the power of a replica's host, while its proxy's sessions hold a row and queue for it.
func (y *year) lostProxy() {
	if !*long && *onlyEvents == "" {
		return
	}
	desk, primary := y.desk, y.primary()
	lost := y.other(primary)
	y.desk = primary
	client := fmt.Sprintf("%s --no-defaults -N -h 127.0.0.1 -P 6033 -u app -p'%s' shop", y.serverName(), y.password)
	const update = "UPDATE stock SET n = n + 1"
	y.on(primary, client+" -e 'CREATE TABLE stock (id INT PRIMARY KEY, n INT); INSERT INTO stock VALUES (1, 0)'")
	y.on(lost, `for i in {1..10}; do systemd-run --collect sh -c "{ echo 'BEGIN; `+update+`;'; sleep 600; } | `+client+`"; done`)
	y.soon(primary, "test $("+y.serverName()+" -e 'SHOW PROCESSLIST' | grep -c 'UPDATE stock') = 9")

	y.must(y.lab.Pause(lost)) // its kernel still runs, so the row stays locked
	y.on(primary, "{ "+client+" -e 'SET innodb_lock_wait_timeout = 6; "+update+"' 2>&1 || true; } | grep 'ERROR 1205'")
	cut := time.Now()
	y.must(y.lab.CutPower(lost))
	y.on(primary, client+" -e '"+update+"; SELECT n FROM stock' | grep -x 1")
	report, took := y.Logf, time.Since(cut)
	if took > tcpalive.GiveUp {
		report = y.Errorf
	}
	report("the row was written %.1f s after the power cut", took.Seconds())
	y.Log(y.on(primary, client+" -e 'DROP TABLE stock'; journalctl -u zeroagent | grep 'of a lost proxy'"))
	y.must(y.lab.PowerOn(y.ctx, lost))
	y.green()
	y.desk = desk
}
