package rebuilds

import (
	"strconv"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// bench is a donor with 1 GB of sysbench's rows, and a recipient.
type bench struct {
	*scene
	donor, recipient *host
	sysbench         string
}

// TestNumbers measures the figures of docs/reference/benchmarks.md for clones, and checks their targets. It needs a machine that does nothing else.
func TestNumbers(t *testing.T) {
	onlyLong(t)
	fleet.Reserve(t, fleet.Machine)
	s := newScene(t)
	donor, h := s.plain("--innodb-buffer-pool-size=512M", "--innodb-log-file-size=512M"), s.plain()
	donor.seed()
	b := bench{s, donor, h, "sysbench oltp_write_only --mysql-user=root --mysql-db=app --table-size=100000 --threads=4 --time=0 --mysql-socket=" + donor.db.Socket()}
	s.sh("%s prepare", b.sysbench)
	s.sh("seq 36 | xargs -P3 -I@ mariadb --no-defaults -S %s -e 'SET sql_log_bin=0, unique_checks=0, foreign_key_checks=0; CREATE TABLE app.bulk@ SELECT * FROM app.sbtest1'", donor.db.Socket())
	s.must(donor.db.Restart(s.Context())) // writes the dirty pages
	donor.db.ExpectEnd()
	donor.startAgent("--clone-donate-outside", "--clone-token-ref", s.ref("theirs", secret))
	h.startAgent("--clone-external-donor", donor.ip+":7302", "--clone-external-secret-ref", s.ref("external", secret))
	s.run("speed", b.speed)
	s.run("writes", b.writes)
}

func timed(f func()) float64 {
	began := time.Now()
	f()
	return time.Since(began).Seconds()
}

func (b bench) number(text string) float64 {
	n, err := strconv.ParseFloat(text, 64)
	b.must(err)
	return n
}

// copy returns when the recipient has extracted the backup, which is all that a bare pipe does.
func (b bench) copy() {
	b.must(b.recipient.clone(&agentpb.CloneRequest{External: true, Force: true, NoWait: true}))
	b.recipient.until(func(p *agentpb.CloneProgress) bool { return p.Phase != "connect" && p.Phase != "copy" })
}

func (b bench) finish() {
	p := b.recipient.ends("done")
	b.Logf("%d MB: the whole clone took %v", p.Bytes/1e6, p.Ended.AsTime().Sub(p.Started.AsTime()))
}

// check compares a ratio and the agents' memory with their targets.
func (b bench) check(ratio, target float64) {
	b.Logf("the ratio is %.2f", ratio)
	if ratio < target {
		testkit.MissedSpeed(b, "want a ratio of at least %v", target)
	}
	for _, h := range b.hosts {
		peak := b.number(b.sh("awk '/VmHWM/ {print $2}' /proc/%d/status", h.agent.PID())) / 1024
		b.Logf("the agent of %s: at most %.0f MiB resident", h.name, peak)
		if peak > 64 {
			b.Error("the limit is 64 MiB")
		}
	}
}

func (b bench) speed() {
	b.must(b.donor.agent.Restart(b.Context(), "--clone-rate", "10GiB"))
	defer b.write(b.donor)() // on an idle server, mariadb-backup waits for seconds at its end
	const rounds = 3
	var pipes, copies float64 // sums, because mariadb-backup ends only at whole seconds
	for range rounds {        // each side starts just after 1 GB was deleted
		b.sh("rm -rf db2/data.zero-clone; mkdir bare; sync -f .")
		pipe := timed(func() {
			b.sh("mariadb-backup --no-defaults --backup --stream=mbstream -uroot -S %s 2>bare.log | mbstream -x -C bare", b.donor.db.Socket())
		})
		b.sh("rm -r bare; sync -f .")
		copied := timed(b.copy)
		b.Logf("bare pipe %.2f s, copy %.2f s", pipe, copied)
		pipes, copies = pipes+pipe, copies+copied
		b.finish()
	}
	b.check(pipes/copies, 0.8)
}

func (b bench) writes() {
	b.must(b.donor.agent.Restart(b.Context()))
	load, err := b.fleet.NewProc(fleet.ProcConfig{Name: "load", Path: "sh", Args: []string{"-c", "exec " + b.sysbench + " run"}, KillOnClose: true})
	b.must(err)
	b.must(load.Start(b.Context()))
	rate := func(f func()) float64 {
		const commits = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='COM_COMMIT'"
		before, took := b.number(b.donor.value(commits)), timed(f)
		return (b.number(b.donor.value(commits)) - before) / took
	}
	window := func() { <-time.After(5 * time.Second) }
	window()
	before, during := rate(window), rate(b.copy)
	b.finish()
	after := rate(window)
	b.must(load.Kill())
	b.Logf("the donor commits %.0f/s before, %.0f/s during and %.0f/s after the copy", before, during, after)
	b.check(during/((before+after)/2), 0.7)
}
