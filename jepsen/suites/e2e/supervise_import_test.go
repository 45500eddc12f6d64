package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestLoadedDump(t *testing.T) {
	fleet.Lengthy(t)
	loadedDump(t, testkit.FlavorMariaDB, "mariadb", "mariadb-dump")
}

func TestMySQLLoadedDump(t *testing.T) {
	fleet.Variant(t, "TestLoadedDump")
	testkit.NeedMySQL(t)
	loadedDump(t, testkit.FlavorMySQL, testkit.MySQLProgram("mysql"), testkit.MySQLProgram("mysqldump"), "--set-gtid-purged=OFF")
}

// loadedDump loads all databases of a plain server into a fleet of containers.
func loadedDump(t *testing.T, flavor, client string, dumper ...string) {
	t.Parallel()
	ctx := limit(t, 15*time.Minute)
	s := startSupervised(t, ctx, flavor)
	whole, dump := plainDumps(t, ctx, flavor, dumper)
	load := func(t *testing.T, dump []byte) {
		cmd := exec.CommandContext(ctx, client, "--defaults-file="+s.primary(t, ctx).file("client/my.cnf"))
		cmd.Stdin, cmd.Stderr = bytes.NewReader(dump), t.Output()
		succeeds(t, cmd.Run())
	}
	s.healthy(t, ctx)

	load(t, dump)
	s.reportedOnAll(t, ctx, finding.AccountsReplaced)
	primary := s.primary(t, ctx)
	restarted := s.pods[slices.IndexFunc(s.pods, func(p *pod) bool { return p != primary })]
	succeeds(t, restarted.Stop(ctx), restarted.Launch())
	eventually(t, ctx, settled, "the agent's account", s.login(t, "zero_agent", "fleet/agent.password", "unix("+restarted.file("run/mysqld.sock")+")/").PingContext)
	s.ctl(t, ctx, "repair", "accounts", "db")
	s.healthy(t, ctx)
	s.writesGoOn(t, ctx)
	if failures := s.work.Failures(s.work.Span()); len(failures) > 0 {
		t.Logf("clients saw %v", failures)
	}

	t.Run("after the lock-out", func(t *testing.T) {
		fleet.Variant(t, "the restart of one replica")
		load(t, append(dump, "FLUSH PRIVILEGES;"...))
		for _, p := range s.pods {
			succeeds(t, p.Stop(ctx), p.Launch())
		}
		s.apply(t, ctx)
		s.healthy(t, ctx)
		s.writesGoOn(t, ctx)
	})
	t.Run("the replicas stop", func(t *testing.T) {
		fleet.Variant(t, "a dump that replicas can apply")
		load(t, whole)
		s.ctl(t, ctx, "repair", "accounts", "db")
		donor := s.primary(t, ctx).address
		eventually(t, ctx, settled, "the primary's agent sees the repair", func(ctx context.Context) error {
			found, err := s.findings(ctx)
			for _, f := range found {
				if f.Kind == string(finding.AccountsReplaced) && f.Subject == donor {
					return errors.New(f.Text)
				}
			}
			return err
		})
		if flavor == testkit.FlavorMySQL { // MariaDB's replicas may get through
			s.replicasHaveStopped(t, ctx, donor)
		}
		for _, p := range s.pods {
			if p != s.primary(t, ctx) {
				s.ctl(t, ctx, "clone", "start", p.address, "--force")
				succeeds(t, p.WaitHTTP(ctx, "http://"+p.http+"/memberz", fleet.StatusOK)) // it must acknowledge during the next clone
			}
		}
		s.healthy(t, ctx)
	})
	s.nothingLost(t, ctx)
}

// replicasHaveStopped waits until the keepers know that. Until then they may choose a donor that is in the middle of the dump.
func (s *supervised) replicasHaveStopped(t *testing.T, ctx context.Context, primary string) {
	t.Helper()
	eventually(t, ctx, settled, "stopped replicas", func(ctx context.Context) error {
		found, err := s.findings(ctx)
		for _, p := range s.pods {
			stopped := func(f api.Finding) bool { return f.Kind == string(finding.ReplicationBroken) && f.Subject == p.address }
			if err == nil && p.address != primary && !slices.ContainsFunc(found, stopped) {
				return fmt.Errorf("not %s: %+v", p.address, found)
			}
		}
		return err
	})
}

// plainDumps also returns a dump without the tables of replication, whose DROP can stop any replica.
func plainDumps(t *testing.T, ctx context.Context, flavor string, dumper []string) (whole, applicable []byte) {
	programs, err := testkit.ProgramsOf(flavor)
	succeeds(t, err)
	old := testkit.StartServer(t, testkit.ServerConfig{Programs: programs})
	defer old.Kill()
	succeeds(t, old.Exec(ctx, "SET GLOBAL read_only = 0", "CREATE DATABASE imported", "ALTER USER root@localhost IDENTIFIED BY 'old'"))
	options := []string{"--no-defaults", "--user=root", "--password=old", "--socket=" + old.Socket(), "--all-databases"}
	for _, table := range []string{"", "_name", "_transition", "_transition_type"} { // this server's are empty
		options = append(options, "--ignore-table=mysql.time_zone"+table)
	}
	dump := func(more ...string) []byte {
		out, err := exec.CommandContext(ctx, dumper[0], slices.Concat(options, dumper[1:], more)...).Output()
		succeeds(t, err)
		return out
	}
	return dump(), dump("--ignore-table=mysql.gtid_slave_pos", "--ignore-table=mysql.slave_worker_info")
}

// findings leaves out notes, and what follows from having one keeper.
func (s *supervised) findings(ctx context.Context) ([]api.Finding, error) {
	var view api.ClusterViewAnswer
	result, err := s.Zeroctl(ctx, "-o", "json", "status")
	if err != nil {
		return nil, err
	}
	if json.Unmarshal([]byte(result.Stdout), &view) != nil || len(view.Groups) == 0 {
		return nil, fmt.Errorf("status shows no group: %s%s", result.Stdout, result.Stderr)
	}
	return slices.DeleteFunc(finding.Unannounced(view.Findings), func(f api.Finding) bool { return f.Severity == api.SeverityNote || f.Subject == finding.Cluster }), nil
}

func (s *supervised) healthy(t *testing.T, ctx context.Context) {
	t.Helper()
	eventually(t, ctx, settled, "a fleet without findings", func(ctx context.Context) error {
		found, err := s.findings(ctx)
		if len(found) > 0 {
			return fmt.Errorf("%+v", found)
		}
		return err
	})
}

func (s *supervised) reportedOnAll(t *testing.T, ctx context.Context, kind finding.Kind) {
	t.Helper()
	eventually(t, ctx, settled, string(kind), func(ctx context.Context) error {
		found, err := s.findings(ctx)
		for _, p := range s.pods {
			if err == nil && !slices.ContainsFunc(found, func(f api.Finding) bool { return f.Kind == string(kind) && f.Subject == p.address }) {
				return fmt.Errorf("not for %s: %+v", p.address, found)
			}
		}
		return err
	})
}
