package hosts

import (
	"cmp"
	"context"
	"fmt"
	"strings"
)

// tableNight deletes rows of a table and then drops it, while the application writes. docs/backup/tables.md brings everything back.
func (o *operator) tableNight() {
	const sum = "mysql -N -e 'CHECKSUM TABLE shop.invoices'"
	if o.installedByHand() {
		o.on(o.at(), "apt-get install --yes mariadb-server-core mariadb-backup") // for the scratch server
	}
	primary := o.primary()
	o.on(primary, `mysql shop -e "CREATE TABLE invoices (id INT PRIMARY KEY, due TIMESTAMP DEFAULT NOW(), scan BLOB);
		INSERT INTO invoices (id, scan) VALUES $(seq -s, -f '(%g, RANDOM_BYTES(16))' 200)"`)
	want := o.on(primary, sum)
	o.on(primary, "mysql -e 'DELETE FROM shop.invoices WHERE id > 120; DROP TABLE shop.invoices'")

	p, checked := o.guide("backup/tables.md", onOps), o.guide("backup/pitr.md#copy-rows-back-with-checks", onOps)
	gtids := map[string]string{} // by kind
	o.eventually(greenWithin, "the accidents in the archive", func(ctx context.Context) error {
		out, err := o.lab.Run(ctx, o.at(), p.Blocks[0].Script)
		for line := range strings.Lines(out) {
			if fields := strings.Fields(line); len(fields) > 3 && fields[3] == "shop.invoices" {
				gtids[fields[2]] = fields[0]
			}
		}
		if err == nil && len(gtids) != 2 {
			err = fmt.Errorf("the list is:\n%s", out)
		}
		return err
	})
	own := strings.NewReplacer("0-1-4690", gtids["delete"], "0-1-4712", gtids["drop"], "app-secret", cmp.Or(o.password, "app-secret"), "mariadb", o.serverName())
	for _, b := range append(checked.Blocks, p.Blocks...) {
		b.adapt(own)
	}
	typed(o.T, o.ctx, o.lab, p, "Find the moment", "Load a copy", "Undo a DROP")
	o.prints(primary, "mysql -N -e 'SELECT COUNT(*) FROM shop.invoices; SELECT COUNT(*) FROM shop.invoices_before'", "120\n200")
	typed(o.T, o.ctx, o.lab, p, "Copy the rows back")
	o.prints(primary, sum, want)
	o.on(primary, "mysql -e 'DELETE FROM shop.invoices WHERE id > 120'")
	typed(o.T, o.ctx, o.lab, checked, "Copy rows back with checks")
	o.prints(primary, sum, want)
	o.prints(primary, `mysql -N shop -e "SHOW TABLES LIKE 'zero%'; DROP TABLE invoices"`, "")
	o.prints(p.Blocks[0].Hosts[0], "ls /var/tmp | grep zero- || true", "")
	if left := p.Untyped(); len(left) > 0 {
		o.Errorf("the test does not type %v", left)
	}
}
