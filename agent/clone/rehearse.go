package clone

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// surveyShare is the inverse of the share of time that a Readiness spends in walking the data directory.
const surveyShare = 100

// Readiness checks what a clone needs of this host, and changes nothing. One goroutine at a time may use it.
type Readiness struct {
	Server *mysql.Server
	// StartCommand and StopCommand are those of Config. Without StartCommand the host only donates.
	StartCommand, StopCommand string

	tables   omittedtables.Tables
	engines  error // of onlyInnoDB
	resurvey time.Time
	walked   time.Duration // how long the last walk took
	parsed   bool          // the shell accepts both commands
}

// Check returns what would fail a clone to or from this host.
func (r *Readiness) Check(ctx context.Context) ([]api.Finding, error) {
	has, err := r.Server.Contents(ctx)
	if err != nil {
		return nil, err
	}
	if has.Version.Flavor == mysql.MySQL {
		return r.checkPlugin(ctx, has.DataDir)
	}
	if began := time.Now(); began.After(r.resurvey) {
		if r.tables, err = omittedtables.Find(has.DataDir); err != nil {
			return nil, err
		}
		r.surveyed(began, time.Since(began))
	}
	var all obstacles
	all.note(mariabackup.Installed(), "Install mariadb-backup.")
	if r.StartCommand != "" {
		all.note(r.commandsRun(ctx), correctCommand)
		all.note(swappable(has.Layout), "Move those files into the data directory.")
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return append(all.findings(), r.volatile()...), nil
}

// surveyed sets the time of the next walk. The shorter of the last two walks counts, because one stall of 3 s would otherwise
// hide a new table for five minutes.
func (r *Readiness) surveyed(began time.Time, took time.Duration) {
	r.resurvey, r.walked = began.Add(surveyShare*min(took, r.walked)), took
}

// volatile notes the tables whose rows a clone of this server would lack.
func (r *Readiness) volatile() (found []api.Finding) {
	var lacks []string
	if len(r.tables.Memory) > 0 {
		lacks = append(lacks, "has no rows of MEMORY tables ("+omittedtables.List(r.tables.Memory)+") until its agent has copied them from the primary")
	}
	if len(r.tables.Archive) > 0 {
		lacks = append(lacks, "can lack rows of ARCHIVE tables ("+omittedtables.List(r.tables.Archive)+") that are written during the copy")
	}
	if len(lacks) > 0 {
		found = append(found, finding.CloneVolatile.New("a clone of this server %s", strings.Join(lacks, "; it ")))
	}
	return found
}

// checkPlugin is Check for MySQL.
func (r *Readiness) checkPlugin(ctx context.Context, dataDir string) ([]api.Finding, error) {
	var all obstacles
	unfit := r.Server.CanClone(ctx)
	if unfit != nil && !errors.Is(unfit, mysql.ErrUnsupported) {
		return nil, unfit
	}
	all.note(unfit, "Correct the server's settings.")
	if began := time.Now(); began.After(r.resurvey) {
		memory, err := memoryTables(dataDir)
		r.tables.Memory, r.engines = omittedtables.Names(memory), err
		r.surveyed(began, time.Since(began))
	}
	all.note(r.engines, "Run ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DYNAMIC on the primary.")
	if r.StartCommand != "" {
		all.note(r.commandsRun(ctx), correctCommand)
		if err := unix.Access(dataDir, unix.W_OK); err != nil {
			all.note(fmt.Errorf("the agent cannot write to %s: %w", dataDir, err), "Run the agent as the server's user.")
		}
	}
	return append(all.findings(), r.volatile()...), ctx.Err()
}

const correctCommand = "Correct the command, or install its program."

// obstacles collects what would fail a clone.
type obstacles struct{ faults, remedies []string }

func (o *obstacles) note(err error, remedy string) {
	if err != nil {
		o.faults, o.remedies = append(o.faults, err.Error()), append(o.remedies, remedy)
	}
}

func (o *obstacles) findings() []api.Finding {
	if len(o.faults) == 0 {
		return nil
	}
	unready := finding.CloneUnready.New("a clone would fail on this host: %s", strings.Join(o.faults, "; "))
	return []api.Finding{unready.Advise("%s", strings.Join(o.remedies, " "))}
}

// plainProgram matches a command's first word, unless the shell would expand or assign it.
var plainProgram = regexp.MustCompile(`^\s*([\w./+-]+)(\s|;|$)`)

// commandsRun checks that the shell can parse each command, and finds its first program. It runs neither.
func (r *Readiness) commandsRun(ctx context.Context) error {
	for _, c := range [][2]string{{"--clone-start-command", r.StartCommand}, {"--clone-stop-command", r.StopCommand}} {
		flag, command := c[0], c[1]
		if !r.parsed && exec.CommandContext(ctx, "/bin/sh", "-n", "-c", command).Run() != nil {
			return errors.New("/bin/sh cannot parse " + flag) // the command may hold a secret
		}
		if m := plainProgram.FindStringSubmatch(command); m != nil && !shellFinds(ctx, m[1]) {
			return fmt.Errorf("%s begins with %s, which is missing or not executable", flag, m[1])
		}
	}
	r.parsed = true
	return nil
}

func shellFinds(ctx context.Context, name string) bool {
	if _, err := exec.LookPath(name); err == nil || strings.Contains(name, "/") {
		return err == nil
	}
	return exec.CommandContext(ctx, "/bin/sh", "-c", `command -v "$1"`, "sh", name).Run() == nil // a keyword, or built in
}

// TryDonor connects to the donor's agent at address, and both sides prove the token. The donor starts no copy.
func (r *Recipient) TryDonor(ctx context.Context, address string) error {
	l, err := r.cfg.greet(ctx, address, r.cfg.Token, kindTrial)
	if err == nil {
		l.close()
	}
	return err
}

// TryMember connects to a donor of the group as a clone would. The donor starts no copy, and asks for no permit.
// On MySQL both agents must also have one login.
func (r *Recipient) TryMember(ctx context.Context, donor api.Peer) error {
	l, err := r.cfg.reach(ctx, donor, "")
	if err != nil {
		return err
	}
	defer l.close()
	if r.cfg.Server == nil || r.cfg.Server.Flavor() != mysql.MySQL {
		return nil
	}
	return r.tryLogin(l)
}
