package hosts

import (
	"context"
	"fmt"
)

// disks moves a replica's data to a small volume, and fills that. zero purges what it can, and warns because that is not enough.
func (y *year) disks() {
	primary, server := y.primary(), y.serverName()
	host := y.other(primary)
	holds := func(what, script string) {
		y.Helper()
		y.eventually(greenWithin, what, func(ctx context.Context) error {
			_, err := y.lab.Run(ctx, host, "seen=$(zeroctl status || true; zeroctl events); echo \"$seen\"\n"+script)
			return err
		})
	}
	y.on(host, fmt.Sprintf(`systemctl stop %[1]s; mkdir /mnt/former; mount --bind /var/lib/mysql /mnt/former; mount --make-private /mnt/former
		mount -t tmpfs -o size=$(( 2 * $(du -sm --apparent-size /mnt/former | cut -f1) + 200 ))M tmpfs /var/lib/mysql
		cp -a /mnt/former/. /var/lib/mysql; systemctl start %[1]s`, server))
	y.green()
	y.on(primary, server+" -e 'DROP DATABASE IF EXISTS never_made'") // MySQL keeps the file of its last transaction
	first := y.on(host, server+" -Ne 'SHOW BINARY LOGS' | awk 'NR == 1 { print $1 }'")
	// Each look fills the volume again, because the purge frees the logs of earlier scenes.
	const fill = `lacking=$(( $(stat -f -c '(%a - %b * 6 / 100) * %S' /var/lib/mysql) ))
		[ $lacking -le 0 ] || head -c $lacking /dev/zero >>/var/lib/mysql/ballast
		`
	holds("a warning at 94 %", fill+`grep -q '^WARNING' <<<"$seen"; grep -q 'server-disk' <<<"$seen"; grep -qE '`+host+` +data +9[0-9]%.*of other files' <<<"$seen"`)
	holds("a recorded purge", `grep -q BinlogPurge <<<"$seen"; [ ! -e /var/lib/mysql/`+first+` ]`)
	y.Log(y.on(host, "zeroctl status || true; zeroctl events | grep BinlogPurge"))
	y.on(host, "rm /var/lib/mysql/ballast")
	y.green()
	y.on(host, fmt.Sprintf(`systemctl stop %[1]s; find /mnt/former -mindepth 1 -delete; cp -a /var/lib/mysql/. /mnt/former
		umount -l /var/lib/mysql /mnt/former; rmdir /mnt/former; systemctl start %[1]s`, server))
}
