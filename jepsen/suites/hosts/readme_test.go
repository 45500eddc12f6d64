package hosts

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestReadme installs as the README says, and then gives addresses that no host can hold. The ledger also runs it on Debian 13.
func TestReadme(t *testing.T) {
	onlyLong(t)
	playReadme(t, false)
}

// TestMySQLReadme is the gate's MySQL fleet of setup.
func TestMySQLReadme(t *testing.T) { playReadme(t, true) }

const (
	otherServiceIP = "10.0.0.101"
	// failKeepalived makes the starts of keepalived fail, if the shell's condition $when holds. mendKeepalived undoes that.
	failKeepalived = `printf '#!/bin/sh\n%s && exit 1\nexec /usr/sbin/keepalived "$@"\n' "$when" | install /dev/stdin /usr/local/sbin/keepalived`
	mendKeepalived = "rm /usr/local/sbin/keepalived"
)

var (
	readmeCommand = regexp.MustCompile(`(?m)^(any|db\d(?:, db\d)*): +(zeroctl [^#\n]*)`)
	// firstCommand matches the last cell of a row in the README's table of systems.
	firstCommand = regexp.MustCompile("(?m)\\| `(zeroctl [^`]*)` \\|$")
)

// answeringYes gives a command a terminal, on which its question is answered with yes.
func answeringYes(command string) string {
	return "script -qec '" + command + `' /dev/null <<<yes | tr -d '\r'`
}

// beginEachSystem types the command with which the README begins each of zero's systems.
func (y *year) beginEachSystem() {
	text, err := os.ReadFile("../../../README.md")
	y.must(err)
	commands := firstCommand.FindAllStringSubmatch(string(text), -1)
	if len(commands) != 4 {
		y.Fatalf("the README's table has %d commands, want 4", len(commands))
	}
	for _, command := range commands {
		y.typeBlock(&Block{Section: "the README", Hosts: []string{"db3"}, Script: answeringYes(command[1])})
		y.green()
	}
}

// readmeBlocks returns the commands of the README's installation.
func (y *year) readmeBlocks() (blocks []*Block) {
	text, err := os.ReadFile("../../../README.md")
	y.must(err)
	for _, line := range readmeCommand.FindAllStringSubmatch(string(text), -1) {
		hosts := strings.Split(strings.Replace(line[1], "any", "db3", 1), ", ")
		blocks = append(blocks, &Block{Section: "the README", Hosts: hosts, Script: answeringYes(line[2])})
	}
	if len(blocks) != 3 {
		y.Fatalf("the README's installation has %d lines, want setup, join and user add", len(blocks))
	}
	return blocks
}

func playReadme(t *testing.T, mysql bool) {
	i := &installer{operator: newBareSite(t, mysql, threeServers...)}
	y := &year{operator: i.operator, hosts: threeServers}
	y.onEach(y.hosts, `echo 'APT::Install-Recommends "true";' >/etc/apt/apt.conf; apt-get install --yes keepalived`) // Debian's default
	y.installPackages(y.hosts...)
	y.prints("db1", ". /etc/os-release; echo $VERSION_ID", debian)
	t.Log(i.run("db1", "mariadbd --version; dpkg-query --show keepalived systemd"))

	y.on("db1", "when=true; "+failKeepalived)
	i.changesNothing("db1", setService+serviceIP+" --group orders", 3, "nothing was changed", "keepalived has ended")
	y.prints("db1", "ls /run/zeroaddress; systemctl is-active zeroaddress.{socket,service} || "+mendKeepalived, "inactive\ninactive")

	for _, b := range y.readmeBlocks() {
		y.typeBlock(b)
	}
	y.green()
	y.atAddress("a restart", passes, func(holder string) { y.on(holder, "systemctl restart zeroproxy") })
	y.green()
	y.transactionSurvivesCrash()
	if *long {
		y.failedAddresses()
		y.beginEachSystem()
	}
}

// transactionSurvivesCrash needs the service address and an account with replay.
func (y *year) transactionSurvivesCrash() {
	db := y.atServiceAddress()
	defer db.Close()
	_, err := db.ExecContext(y.ctx, "CREATE TABLE carts (id INT PRIMARY KEY)")
	y.must(err)
	tx, err := db.BeginTx(y.ctx, nil)
	y.must(err)
	_, err = tx.ExecContext(y.ctx, "INSERT INTO carts VALUES (1)")
	y.must(err)
	y.lose(func(primary string) {
		y.on(primary, "kill -9 $(pidof "+y.serverName()+"d)")
		_, err = tx.ExecContext(y.ctx, "INSERT INTO carts VALUES (2)")
		y.must(err)
		y.must(tx.Commit())
	})
	y.prints(y.primary(), y.serverName()+" -Ne 'SELECT id FROM shop.carts'", "1\n2")
	y.green()
}

// failedAddresses requires that the fleet keeps its address when a command fails to set another.
func (y *year) failedAddresses() {
	y.atAddress("trials of another address", stays, func(holder string) {
		y.on(holder, "timeout 60 ip monitor address >changes 2>&1 & "+setService+otherServiceIP+" --dry-run; kill $!; ! grep "+otherServiceIP+" changes")
		y.onEach(y.hosts, "when=true; "+failKeepalived)
		y.refusesAddress("10.0.0.102", "keepalived has ended")
		y.refusesWith("zeroctl config push <(zeroctl config show | sed s/"+serviceIP+"/10.0.0.103/) --yes", "no host can hold")
	})
	y.onEach(y.hosts, "when='grep -qsv ^- /run/zeroaddress/"+otherServiceIP+"/priority'; "+failKeepalived) // only the trial passes
	y.refusesWith(setService+otherServiceIP, "does not keep that address")
	y.holder()
	y.green()
	for _, host := range y.hosts {
		y.prints(host, "ls /run/zeroaddress; ip -o address show to "+otherServiceIP, serviceIP)
	}
}
