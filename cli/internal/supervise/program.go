package supervise

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
)

// versionTimeout allows for an image that is still being read from a slow disk.
const versionTimeout = time.Minute

var (
	printedVersion = regexp.MustCompile(`\sVer (\d\S+)`)
	// ownOption matches the options that would override zero's option files.
	ownOption = regexp.MustCompile(`^(?:--(?:loose-)?(?:skip-|disable-|enable-)?(datadir|socket|port|pid-file|server-id|log-bin|(?:super-)?read-only|networking|grant-tables|no-defaults|daemonize)(?:=|$)|-[hPD])`)
)

// Program is the database server's command line.
type Program struct {
	path, version string
	files         []string      // the operator's option files
	options       []string      // the other arguments
	wanted        serverOptions // what those files and arguments set
}

// FindProgram checks a command line such as mariadbd --max-connections=500.
func FindProgram(ctx context.Context, command []string) (p Program, err error) {
	if p, err = parseOptions(command[1:], os.Geteuid()); err != nil {
		return p, err
	}
	if p.path, err = exec.LookPath(command[0]); err != nil {
		return p, refuse("%w: run this in an image of MariaDB or MySQL, whose servers are mariadbd and mysqld", err)
	}
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, p.path, "--no-defaults", "--version").CombinedOutput()
	found := printedVersion.FindSubmatch(out)
	if found == nil {
		return p, refuse("%s --version prints %.200q (error: %v): name mariadbd or mysqld itself, and no script", p.path, out, err)
	}
	p.version = string(found[1])
	if err := p.facts().Supported(); err != nil {
		return p, refuse("%w", err)
	}
	if p.wanted, err = p.readOptions(ctx, p.files...); err != nil {
		return p, err
	}
	return p, p.wanted.checkFilters()
}

func parseOptions(args []string, uid int) (p Program, _ error) {
	// A server that changes its user could not read its files, and would no longer die with its parent.
	if uid == 0 && !slices.Contains(args, "--user=root") {
		return p, refuse("the container runs as root: run it as a user that may write to the volume, such as 1000")
	}
	p.files = slices.DeleteFunc([]string{"/etc/my.cnf", "/etc/mysql/my.cnf"}, func(file string) bool { return !exists(file) })
	for _, arg := range args {
		name, file, _ := strings.Cut(arg, "=")
		switch {
		case ownOption.MatchString(strings.ReplaceAll(arg, "_", "-")):
			return p, refuse("zero decides the server's %s: leave it out; --volume says where the files are, and --mysql gives the port", name)
		case name == "--defaults-file", name == "--defaults-extra-file":
			if _, err := os.ReadFile(file); err != nil { // the server would skip it without a word
				return p, refuse("%s: %w", name, err)
			}
			file, err := filepath.Abs(file)
			if err != nil {
				return p, err
			}
			if name == "--defaults-file" {
				p.files = nil
			}
			p.files = append(p.files, file)
		default:
			p.options = append(p.options, arg)
		}
	}
	return p, nil
}

// facts are what is known of the server before it runs.
func (p Program) facts() dbserver.Facts {
	return dbserver.Facts{Variables: dbserver.Variables{"version": p.version}}
}

func (p Program) flavor() mysql.Flavor { return p.facts().Flavor() }

// command runs the server, or a program that passes options on to it.
func (p Program) command(program, optionFile string, more ...string) []string {
	return slices.Concat([]string{program, "--defaults-file=" + optionFile}, p.options, more)
}

func (p Program) client() string {
	if p.flavor() == mysql.MySQL {
		return p.tool("mysql")
	}
	return p.tool("mariadb")
}

// tool prefers a program of the server's own installation to one in the PATH.
func (p Program) tool(name string) string {
	for _, dir := range []string{".", "../bin", "../scripts"} {
		if path := filepath.Join(filepath.Dir(p.path), dir, name); exists(path) {
			return path
		}
	}
	return name
}
