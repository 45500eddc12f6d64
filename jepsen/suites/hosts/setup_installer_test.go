package hosts

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/accounts"
)

// installer is an operator who uses zeroctl setup, join and leave.
type installer struct {
	*operator
	token string // the last one that was printed
}

var (
	threeServers = []string{"db1", "db2", "db3"}
	printedToken = regexp.MustCompile(`zero-join-1\.\S+`)
)

func newInstaller(t *testing.T, mysql bool, names ...string) *installer {
	return &installer{operator: newSite(t, mysql, names...)}
}

func onlyLong(t *testing.T) {
	t.Helper()
	if !*long {
		t.Skip("NOT TESTED: needs -long")
	}
}

// spell gives a script the token, and MySQL's names for the client, the unit and the directory of option files.
func (i *installer) spell(script string) string {
	if i.mysql {
		script = strings.ReplaceAll(script, "mariadb", "mysql")
	}
	return strings.ReplaceAll(script, "TOKEN", i.token)
}

func (i *installer) run(host, script string) string {
	i.Helper()
	out := i.on(host, i.spell(script))
	if token := printedToken.FindString(out); token != "" {
		i.token = token
	}
	return out
}

func (i *installer) sql(host, statements string) string {
	i.Helper()
	if !i.mysql { // tests also write on replicas
		statements = accounts.TakeRepairRole + ";\n" + statements
	}
	return i.run(host, "mariadb -N <<'END'\n"+statements+"\nEND")
}

func (i *installer) answers(host, statements, want string) {
	i.Helper()
	if got := i.sql(host, statements); got != want {
		i.Errorf("on %s: %s gives %q, want %q", host, statements, got, want)
	}
}

// follow types sections of a page.
func (i *installer) follow(name string, headings ...string) {
	i.Helper()
	for _, heading := range headings {
		blocks, err := page(i.T, name).Section(heading)
		i.must(err)
		began := time.Now()
		for _, b := range blocks {
			if len(b.Hosts) == 1 {
				i.Log(printedToken.ReplaceAllString(i.run(b.Hosts[0], b.Script), "TOKEN"))
				continue
			}
			b.Script = i.spell(b.Script)
			i.must(i.lab.Type(i.ctx, []*Block{b}))
		}
		i.Logf("%s, %s: %.0f s", name, heading, time.Since(began).Seconds())
	}
}

// footprint is what setup and join change on a host: files, processes, accounts and databases.
func (i *installer) footprint(host string) string {
	i.Helper()
	return i.run(host, `find /etc/zero /etc/mysql /etc/systemd/system ! -type d ! -name 'operator.pem.*' ! -name zero.cnf -printf '%p %s %T@\n' | sort
		ls /var/lib/zero; systemctl show -p MainPID mariadb zero{keeper,proxy,agent}
		mariadb -N -e 'SELECT User, Host FROM mysql.user WHERE Host <> "" ORDER BY 1, 2; SHOW DATABASES; SELECT @@read_only, @@sync_binlog'`)
}

// changesNothing requires a command to end with that exit code and those words, and to leave the host as it was.
func (i *installer) changesNothing(host, command string, code int, words ...string) {
	i.Helper()
	before := i.footprint(host)
	out := i.on(host, i.spell("set +e; "+command+" 2>&1; echo exit $?."))
	for _, want := range append(words, fmt.Sprintf("exit %d.", code)) {
		if !strings.Contains(out, want) {
			i.Fatalf("on %s: %s does not say %q:\n%s", host, command, want, out)
		}
	}
	if code != 0 && i.token != "" && strings.Contains(out, i.token) {
		i.Errorf("on %s: the error of %s shows the token", host, command)
	}
	if after := i.footprint(host); after != before {
		i.Fatalf("on %s: %s changed\n%s\ninto\n%s", host, command, before, after)
	}
}

// killEachStep runs its arguments until they end by themselves. It kills them when a step begins, and again if the step lasts 0.2 s.
const killEachStep = `
declare -A seen
rm -f lines; mkfifo lines
while :; do
	"$@" >lines 2>&1 &
	pid=$! limit=600
	while IFS= read -r -t $limit line || { [ $? -gt 128 ] && kill -KILL $pid; false; }; do
		echo "$line"
		limit=600
		[[ $line == \[*\]\ * ]] || continue
		step=${line#*] }
		seen[$step]+=x
		case ${seen[$step]} in
		x) kill -KILL $pid || :; break ;;
		xx) limit=0.2 ;;
		esac
	done <lines
	code=0
	wait $pid 2>/dev/null || code=$?
	[ $code = 137 ] || exit $code
	echo "killed in $step"
done`

// interrupted carries a command out in spite of a kill at each step.
func (i *installer) interrupted(host, command string) {
	i.Helper()
	kills := strings.Count(i.run(host, "set -- "+command+killEachStep), "killed in ")
	i.Logf("on %s: %s ended after %d kills", host, command, kills)
	if kills == 0 {
		i.Error("the command was never killed")
	}
}

// replicatesOverTLS waits until each replica has connected with TLS.
func (i *installer) replicatesOverTLS(verified bool, servers ...string) {
	i.Helper()
	script := `mariadb --vertical -e 'SHOW REPLICA STATUS' | tee replica; grep -q '_SSL_Allowed: Yes' replica; grep -q '_IO_Running: Yes' replica`
	if verified {
		script += "; grep -q '_SSL_Verify_Server_Cert: Yes' replica"
	}
	for _, host := range servers {
		if host != i.primary() {
			i.eventually(greenWithin, "TLS on "+host, func(ctx context.Context) error {
				_, err := i.lab.Run(ctx, host, i.spell(script))
				return err
			})
		}
	}
}

// isPlain requires a server without a trace of zero, with that value of read_only.
func (i *installer) isPlain(host, readOnly string) {
	i.Helper()
	i.prints(host, "find /etc/zero -type f; find /etc/mysql /etc/systemd/system -name '*zero*' ! -name '*.pem'; pgrep -l '^zero' || :", "")
	i.answers(host, `SELECT User FROM mysql.user WHERE User LIKE 'zero%' AND User <> 'zero_repl'; SHOW DATABASES LIKE 'zero%';
		SHOW VARIABLES WHERE Variable_name LIKE 'rpl_semi_sync%enabled' AND Value = 'ON'; SELECT @@read_only + 0`, readOnly)
}

const addApp = `APP_PASSWORD=app-secret zeroctl user add app --database shop --password-ref '${env:APP_PASSWORD}'`
