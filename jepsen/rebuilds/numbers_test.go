package rebuilds

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// TestNumbers copies 1 GB. The rows are random digits, as those of sysbench are. The test checks the memory, and only
// reports the two ratios. Both miss their targets where donor and recipient share two cores.
func TestNumbers(t *testing.T) {
	onlyLong(t)
	s := newScene(t)
	donor, h := s.plain("--innodb-buffer-pool-size=512M", "--innodb-log-file-size=512M"), s.plain()
	donor.seed()
	sysbench := "sysbench oltp_write_only --mysql-user=root --mysql-db=app --table-size=100000 --threads=4 --time=0 --mysql-socket=" + donor.db.Socket()
	s.sh("%s prepare", sysbench)
	for i := range 36 {
		donor.sql(fmt.Sprintf("SET STATEMENT sql_log_bin=0 FOR CREATE TABLE app.bulk%d SELECT * FROM app.sbtest1", i))
	}
	s.must(donor.db.Restart(s.Context())) // writes the dirty pages
	donor.db.ExpectEnd()
	donor.startAgent()
	h.startAgent("--clone-external-donor", donor.ip+":7302", "--clone-external-secret-ref", s.ref("external", secret))
	copyOnce := func() {
		s.must(h.clone(&agentpb.CloneRequest{External: true, Force: true, NoWait: true}))
		h.until(func(p *agentpb.CloneProgress) bool { return p.Phase != "connect" && p.Phase != "copy" })
	}
	timed := func(f func()) float64 {
		began := time.Now()
		f()
		return time.Since(began).Seconds()
	}
	number := func(text string) float64 {
		n, err := strconv.ParseFloat(text, 64)
		s.must(err)
		return n
	}

	s.must(donor.agent.Restart(s.Context(), "--clone-rate", "10GiB"))
	stop := s.write(donor)
	var pipes, copies []float64
	for range 3 {
		s.sh("mkdir bare; sync -f .")
		pipes = append(pipes, timed(func() {
			s.sh("mariadb-backup --no-defaults --backup --stream=mbstream -uroot -S %s 2>bare.log | mbstream -x -C bare", donor.db.Socket())
		}))
		s.sh("rm -rf bare db2/data.zero-clone; sync -f .")
		copies = append(copies, timed(copyOnce))
		p := h.ends("done")
		t.Logf("%d MB: the whole clone took %v", p.Bytes/1e6, p.Ended.AsTime().Sub(p.Started.AsTime()))
	}
	stop()
	slices.Sort(pipes)
	slices.Sort(copies)
	t.Logf("bare pipe %.2f s, copy %.2f s: %.2f of the pipe's speed (target 0.8)", pipes, copies, pipes[1]/copies[1])
	for _, h := range s.hosts {
		peak := number(s.sh("awk '/VmHWM/ {print $2}' /proc/%d/status", h.agent.PID())) / 1024
		t.Logf("the agent of %s: at most %.0f MiB resident", h.name, peak)
		s.must(expect(peak <= 64, "the limit is 64 MiB"))
	}

	s.must(donor.agent.Restart(s.Context()))
	load, err := s.fleet.NewProc(fleet.ProcConfig{Name: "load", Path: "sh", Args: []string{"-c", "exec " + sysbench + " run"}, KillOnClose: true})
	s.must(err)
	s.must(load.Start(s.Context()))
	rate := func(f func()) float64 {
		const commits = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='COM_COMMIT'"
		before, took := number(donor.value(commits)), timed(f)
		return (number(donor.value(commits)) - before) / took
	}
	window := func() { <-time.After(5 * time.Second) }
	window()
	alone, donating := rate(window), rate(copyOnce)
	s.must(load.Kill())
	h.ends("done")
	t.Logf("the donor commits %.0f/s alone and %.0f/s during the copy: %.2f (target 0.7)", alone, donating, donating/alone)
}
