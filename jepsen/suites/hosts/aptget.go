package hosts

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// packageDir is a directory that all hosts share.
const packageDir = "/var/cache/packages"

// installed maps Debian's packages to scripts that imitate their installation. The programs are this machine's.
var installed = map[string]string{
	// As in mariadb-server.postinst, which creates the accounts of every Debian server.
	// The first host creates the data directory, and the other hosts copy it.
	"mariadb-server": `exec 9>` + packageDir + `/lock; flock 9
		[ -e ` + packageDir + `/mysql ] || {
			bash /usr/bin/mysql_install_db --rpm --cross-bootstrap --user=mysql --disable-log-bin --skip-test-db >/var/log/install.log 2>&1 ||
				{ cat /var/log/install.log; exit 1; }
			cp -a /var/lib/mysql ` + packageDir + `/mysql.part; mv ` + packageDir + `/mysql.part ` + packageDir + `/mysql
		}
		exec 9>&-
		cp -a ` + packageDir + `/mysql/. /var/lib/mysql/
		systemctl enable --now mariadb`,
	"mariadb-client": "",
	"mariadb-backup": "",
	"mysql-server":   mysqlServer,
	"mysql-client":   mysqlClient,
}

// aptGet imitates apt-get. The real dpkg installs package files and purges packages.
func aptGet(args []string) error {
	if len(args) == 0 || args[0] != "install" && args[0] != "purge" {
		return errors.New("apt-get: this host can only install and purge")
	}
	for _, name := range args[1:] {
		if strings.HasPrefix(name, "-") {
			continue
		}
		script, ok := installed[name]
		switch {
		case args[0] == "purge":
			script = `dpkg --no-triggers --purge "$0"`
		case strings.HasPrefix(name, "./"):
			script = `dpkg --no-triggers --install "$0"`
		case !ok:
			return fmt.Errorf("apt-get: there is no package %s for this host", name)
		}
		cmd := exec.Command("bash", "-e", "-c", script, name)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("apt-get %s %s: %w", args[0], name, err)
		}
	}
	return nil
}
