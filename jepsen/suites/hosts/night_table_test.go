package hosts

import (
	"context"
	"fmt"
	"strings"
)

// tableNight deletes rows of a table and then drops it, while the application writes. docs/backup/pitr.md brings everything back.
func (o *operator) tableNight() {
	const sum = "mariadb -N -e 'CHECKSUM TABLE shop.invoices'"
	o.on(o.at(), "apt-get install --yes mariadb-server-core mariadb-backup") // for the scratch server
	primary := o.primary()
	o.on(primary, `mariadb shop -e "CREATE TABLE invoices (id INT PRIMARY KEY, due TIMESTAMP DEFAULT NOW(), scan BLOB);
		INSERT INTO invoices (id, scan) SELECT seq, UNHEX(MD5(seq)) FROM seq_1_to_200"`)
	want := o.on(primary, sum)
	o.on(primary, "mariadb -e 'DELETE FROM shop.invoices WHERE id > 120; DROP TABLE shop.invoices'")

	p := o.guide("backup/pitr.md#find-the-moment#restore-a-table", onOps)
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
	for i := range p.Blocks {
		p.Blocks[i].Script = strings.NewReplacer("0-1-4690", gtids["delete"], "0-1-4712", gtids["drop"]).Replace(p.Blocks[i].Script)
	}
	typed(o.T, o.ctx, o.lab, p, "Find the moment", "Load a copy", "Undo a DROP")
	o.prints(primary, "mariadb -N -e 'SELECT COUNT(*) FROM shop.invoices; SELECT COUNT(*) FROM shop.invoices_before'", "120\n200")
	typed(o.T, o.ctx, o.lab, p, "Undo a DELETE")
	o.prints(primary, sum, want)
	o.prints(primary, `mariadb -N shop -e "SHOW TABLES LIKE 'zero%'; DROP TABLE invoices"`, "")
	o.prints(o.at(), "ls /var/tmp | grep zero- || true", "")
	if left := p.Untyped(); len(left) > 0 {
		o.Errorf("the test does not type %v", left)
	}
}
