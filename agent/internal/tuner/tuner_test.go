package tuner

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

func TestSettings(t *testing.T) {
	simnet.RealTime(t, "a MariaDB server")
	newRig(t, testkit.MariaDB()).play()
}

func TestMySQLSettings(t *testing.T) {
	simnet.RealTime(t, "a MySQL server")
	testkit.NeedMySQL(t)
	newRig(t, testkit.MySQL()).play()
}

func (r *rig) play() {
	r.dynamic()
	r.advised()
	r.refusals()
	r.setGlobal()
	r.setGlobalDuringARound()
	r.appliers()
	if !testing.Short() || r.Flavor() != api.FlavorMySQL {
		r.unattendedStart()
	}
	if !testing.Short() {
		r.orderedRestart()
		r.wholeTable()
	}
}

func (r *rig) dynamic() {
	first := r.look()
	r.calm(first)
	for _, pair := range []string{"max_connections=200", "innodb_buffer_pool_size=32M", "time_zone=+01:00", "innodb_lock_wait_timeout=40"} {
		if !slices.Contains(tuning.Pairs(first.Own), pair) {
			r.t.Errorf("the server's own values lack %s: %v", pair, first.Own)
		}
	}
	const names = "max_connections max_allowed_packet time_zone collation_server slow_query_log+0"
	before, err := r.Value(r.t.Context(), "SELECT CONCAT_WS(' ', @@global.max_allowed_packet, '+01:00', @@global.collation_server)")
	r.must(err)
	r.calm(r.order("max_connections=500 max_allowed_packet=10000000 time_zone=+02:00 character_set_server=latin2 collation_server=latin2_bin " +
		"slow_query_log=1 sql_mode=traditional transaction_isolation=READ-COMMITTED optimizer_switch=index_merge=off long_query_time=0.5"))
	r.runs(names, "500 9999360 +02:00 latin2_bin 1")
	unknownStart := r.Status()
	unknownStart.State.Started = 0
	r.must(r.tuner.round(r.t.Context(), unknownStart))
	if r.tuner.memory.Started != r.started {
		r.t.Error("an unknown start counts as a restart, after which the agent takes its own SET GLOBAL for an operator's")
	}
	r.calm(r.look())
	r.calm(r.order(""))
	r.runs(names, "200 "+before+" 0")
}

// setGlobalDuringARound: the operator's statement comes after the round's survey, and before the agent's own SET GLOBAL.
func (r *rig) setGlobalDuringARound() {
	usual := r.tuner.cfg.Switching
	r.tuner.cfg.Switching = func() bool {
		r.must(r.Exec(r.t.Context(), "SET GLOBAL net_read_timeout=77"))
		return false
	}
	r.order("max_connections=321")
	r.tuner.cfg.Switching = usual
	r.is("what a restart would undo", r.look().Changed, "net_read_timeout=77")
	r.must(r.Exec(r.t.Context(), "SET GLOBAL net_read_timeout=DEFAULT"))
	r.calm(r.order(""))
}

func (r *rig) refusals() {
	r.calm(r.order("sql_mode=ANSI_QUOTES"))
	report := r.order("max_connections=300 sql_mode=NONSENSE time_zone=No/Where innodb_buffer_pool_size=900T init_file=x")
	if len(report.Refused) != 4 {
		r.t.Errorf("want four refusals: %q", report.Refused)
	}
	r.is("the file", tuning.ParseFile([]byte(r.file())), "max_connections=300 sql_mode=ANSI_QUOTES")
	r.runs("max_connections sql_mode", "300 ANSI_QUOTES")
}

func (r *rig) setGlobal() {
	r.calm(r.order("max_connections=300"))
	r.must(r.Exec(r.t.Context(), "SET "+r.Pick("GLOBAL", "PERSIST")+" max_connections = 900", "SET GLOBAL innodb_lock_wait_timeout = 7"))
	r.tuner = New(r.tuner.cfg)
	r.is("changed", r.look().Changed, "innodb_lock_wait_timeout=7 max_connections=900")
	r.must(r.Exec(r.t.Context(), "SET GLOBAL innodb_lock_wait_timeout = 40"))
	_, err := r.tuner.Judge(r.t.Context(), api.SettingsRequest{Values: values{"max_connections": "300"}, Again: []string{"max_connections"}})
	r.must(err)
	r.calm(r.look())
	r.runs("max_connections", "300")
}

// appliers wants no stop of the applier while the receiver has no source.
func (r *rig) appliers() {
	name := r.Pick("slave_parallel_threads", "replica_parallel_workers")
	source := r.Pick("CHANGE MASTER TO MASTER_HOST='%s', MASTER_PORT=%d, MASTER_USER='nobody'", "CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%d, SOURCE_USER='nobody'")
	r.must(r.Exec(r.t.Context(), fmt.Sprintf(source, testkit.Loopback, r.Port()), "START REPLICA SQL_THREAD"))
	report := r.order("max_connections=300 " + name + "=6")
	r.is(fmt.Sprint("pending, beside the refusals ", report.Refused), report.Pending, name+"=6")
	r.must(r.Exec(r.t.Context(), "STOP REPLICA", "RESET REPLICA ALL"))
	r.calm(r.look())
	r.runs(name, "6")
}

func (r *rig) unattendedStart() {
	const order = "max_connections=300 back_log=777"
	r.is("held back", r.order(order, "back_log").Pending, "")
	r.is("pending", r.order(order).Pending, "back_log=777")
	r.Kill()
	r.tuner.Starting(r.t.Context())
	for _, failed := range []bool{false, true} {
		if failed {
			r.must(crashes.Dir(r.tuner.cfg.Dir).Record(r.t.Context(), "", "exit code 1"))
		}
		for range othersFirst {
			r.tuner.watchStart(r.t.Context(), r.Status())
		}
		if r.Running() != failed {
			r.t.Fatalf("a start has failed: %v; the server runs: %v", failed, r.Running())
		}
	}
	r.runs("max_connections", "300")
	r.is("failed", r.look().Failed, "back_log=777")
	r.is("pending after the failure", r.look().Pending, "")
}

func (r *rig) orderedRestart() {
	ctx := r.t.Context()
	r.order("back_log=1777")
	if err := r.tuner.Restart(ctx, ""); err == nil || !strings.Contains(err.Error(), "back_log=1777") || !r.Running() {
		r.t.Fatalf("the restart must fail, and the server run: %v", err)
	}

	r.order("back_log=2777")
	r.Kill()
	r.tuner.starts.forget()
	for range 3 {
		r.tuner.Starting(ctx)
		r.tuner.starts.sawProcess()
	}
	r.is("after a supervisor's repeated starts", r.tuner.Report().Failed, "back_log=2777")
	r.fatal = "mysqld"
	if r.tuner.Restart(ctx, "") == nil {
		r.t.Fatal("the server has started")
	}
	r.is("after a failure with the good file too", r.tuner.Report().Failed, "")
	r.fatal = "nothing"
	r.must(r.tuner.Restart(ctx, ""))

	if r.Flavor() == api.FlavorMySQL {
		r.must(r.Exec(ctx, "SET PERSIST_ONLY back_log = 55"))
	}
	r.order("back_log=99 thread_stack=1000000 innodb_buffer_pool_size=128M sql_mode=traditional")
	r.must(r.tuner.Restart(ctx, ""))
	r.calm(r.look())
	r.calm(r.order("back_log=99 thread_stack=1000000 innodb_buffer_pool_size=256M innodb_io_capacity=50000 innodb_io_capacity_max=60000"))
	r.runs("back_log innodb_io_capacity innodb_io_capacity_max", "99 50000 60000")
}

// wholeTable gives the group every value that the server has. Each must be valid, and survive a restart.
func (r *rig) wholeTable() {
	variables, err := r.tuner.cfg.Database.Variables(r.t.Context())
	r.must(err)
	all := values{}
	for _, name := range tuning.Names(r.Flavor()) {
		v, known := variables[name]
		if !known {
			r.t.Log("this release lacks", name)
		} else if !strings.Contains(strings.Join(r.Command(), " "), strings.ReplaceAll(name, "_", "-")) {
			all[name] = tuning.Short(name, v.Value)
		}
	}
	all["max_connect_errors"] = "4294967295" // as the agent sets it
	r.calm(r.order(strings.Join(tuning.Pairs(all), " ")))
	r.must(r.tuner.Restart(r.t.Context(), ""))
	r.calm(r.look())
	if names := differences(all, r.look().Running); len(names) > 0 || strings.Contains(r.Log(), "unknown variable 'loose_") {
		r.t.Errorf("the restart has changed %v, or an option is unknown: %s", names, r.Log())
	}
}

func TestAPercentageFollowsAHostThatHasShrunk(t *testing.T) {
	now, err := tuning.Memory(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	half := func(bytes int64) values {
		value, _ := tuning.Resolve("", tuning.BufferPool, "50%", bytes)
		return values{tuning.BufferPool: value}
	}
	m := &memory{Order: &api.SettingsOrder{Values: values{tuning.BufferPool: "50%"}}, Path: filepath.Join(t.TempDir(), "f"), Host: 4 * now}
	r := &rig{t: t, path: m.Path}
	r.must(m.writeOptions(half(m.Host)))
	r.must(m.resize())
	r.is("the file", tuning.ParseFile([]byte(r.file())), tuning.Pairs(half(now))[0])
}
