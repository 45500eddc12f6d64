package hosts

import (
	"context"
	"fmt"
	"strings"
)

// manyObstacles requires one run to name them all, also in JSON.
func (i *installer) manyObstacles() {
	mode := map[bool]string{false: "slave_exec_mode", true: "replica_exec_mode"}[i.mysql]
	i.sql("db1", "SET GLOBAL "+mode+" = IDEMPOTENT; CREATE TABLE shop.old (n INT) ENGINE=MyISAM")
	const command = "zeroctl setup --group orders --port proxy=3306 --console=3306 --yes"
	i.changesNothing("db1", command, 3, "--port proxy=", "--console=PORT", mode+"=STRICT", "shop.old", "ENGINE=InnoDB", "--dry-run` there")
	i.changesNothing("db1", command+" -o json", 3, `"obstacles"`, `"area": "tables"`, `"error"`)
	i.sql("db1", "SET GLOBAL "+mode+" = STRICT; DROP TABLE shop.old")
}

// awaitsNextStep requires a status that alerts nobody, and names the next command.
func (i *installer) awaitsNextStep(command string) {
	i.Helper()
	i.eventually(greenWithin/2, "a quiet status", func(ctx context.Context) error {
		said, err := i.lab.Run(ctx, "db1", "zeroctl status --allow-announced")
		alertsLater := strings.Contains(said, "expected meanwhile") // when the deadline of a join has passed
		leads := strings.Contains(said, command) && strings.Contains(said, "ANNOUNCED") && !strings.Contains(said, "start a zeroagent")
		if err == nil && (alertsLater || !leads) {
			return fmt.Errorf("want only the step %s:\n%s", command, said)
		}
		return err
	})
}

// driftDelaysArming follows the advice of --arm about the row that only db3 has.
func (i *installer) driftDelaysArming() {
	const rebuild = "zeroctl clone start 10.0.0.23:3306 --from 10.0.0.21:3306 --force"
	// A job's transaction is open when the command begins, and must commit.
	said := i.run("db1", `mariadb -h db2 -P 6033 -u app -papp-secret shop -e 'CREATE TABLE job (id SERIAL);
			BEGIN; INSERT INTO job VALUES (); DO SLEEP(3); DO GET_LOCK("job", 0); DO SLEEP(6); INSERT INTO job VALUES (); COMMIT' &
		until [ $(mariadb -Ne 'SELECT IS_FREE_LOCK("job")') = 0 ]; do kill -0 $!; sleep 0.1; done
		zeroctl setup --arm --yes 2>&1 && exit 1; wait $!`)
	if !strings.Contains(said, "shop.drift") || !strings.Contains(said, "in turn: `"+rebuild+"`") {
		i.Fatalf("--arm over a drifted replica says:\n%s", said)
	}
	i.on("db1", `zeroctl group show orders -o json | grep '"autoFailover": false'; `+rebuild)
}
