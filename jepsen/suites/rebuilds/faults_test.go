package rebuilds

import (
	"fmt"
	"os"
	"testing"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// trial is a group under writes. The recipient has a row of its own, which identifies the old data.
type trial struct {
	*scene
	primary, donor, recipient *host
	stopWrites                func()
}

func newTrial(t *testing.T) trial {
	onlyLong(t)
	s := newScene(t, "-tags=faultpoint")
	tr := trial{scene: s, primary: s.plain(), donor: s.plain(), recipient: s.mounted()}
	s.group(stage.ByHand, "--clone-rate", "16MiB")
	tr.recipient.sql("SET STATEMENT sql_log_bin=0 FOR CREATE TABLE app.mine SELECT 'old' v")
	tr.stopWrites = s.write(tr.primary)
	return tr
}

func (tr trial) begin() {
	tr.Helper()
	tr.await(func() error {
		return tr.recipient.clone(&agentpb.CloneRequest{Force: true, NoWait: true, DonorHost: tr.donor.ip, DonorPort: 3306})
	})
}

func (tr trial) arm(point, action string) {
	tr.sh("mkdir -p db3/points/arm; rm -rf db3/points/at; echo %s >db3/points/arm/clone.%s", action, point)
}

// at begins a clone, and calls f while the recipient's agent waits at a point.
func (tr trial) at(point string, f func()) {
	tr.arm(point, "wait")
	tr.begin()
	tr.await(func() error { _, err := os.Stat(tr.path("db3/points/at/clone." + point)); return err })
	f()
	tr.sh("rm db3/points/arm/clone.%s", point)
}

// unharmed checks that the old data serves and replicates, and that no staged copy remains.
func (tr trial) unharmed() {
	tr.Helper()
	tr.must(expect(tr.recipient.value("SELECT v FROM app.mine") == "old", "the old data is gone"))
	tr.sh(`test -z "$(find db3 -name new -o -name old -o -name leaving)"; rm -rf db3/*/.zero-clone`)
	tr.settled(tr.primary)
}

// finish shows that a clone succeeds after the faults.
func (tr trial) finish() {
	tr.begin()
	tr.recipient.ends("done")
	tr.stopWrites()
	tr.sameRows(tr.primary, tr.donor, tr.recipient)
}

func TestAgentKilled(t *testing.T) {
	tr := newTrial(t)
	h := tr.recipient
	for _, c := range [][2]string{
		{"connect", "connect"}, {"copy", "copy"}, {"prepare", "prepare"}, {"stop", "stop"}, {"swap", "swap"},
		{"vacated", "swap"}, {"start", "start"}, {"follow", "follow"}, {"commit", "follow"},
	} {
		tr.run(c[0], func() {
			tr.at(c[0], func() { tr.must(h.agent.Kill()) })
			if c[0] == "vacated" { // as after a reboot
				_, err := tr.command("sh", h.file("start"))
				tr.fails(err, "Aborting")
			}
			tr.must(h.agent.Start(tr.Context()))
			h.ends("failed " + c[1] + ": the agent stopped during the clone$")
			tr.unharmed()
		})
	}
	tr.finish()
}

func TestDiskFull(t *testing.T) {
	tr := newTrial(t)
	fill := func() { tr.sh("! cat /dev/zero >db3/data/lost+found/filler") }
	for _, phase := range []string{"connect", "copy", "prepare", "swap", "start"} {
		tr.run(phase, func() {
			tr.at(phase, fill)
			if phase == "swap" { // the swap itself needs no space
				phase = "start"
			}
			tr.recipient.ends("failed " + phase)
			tr.sh("rm db3/data/lost+found/filler")
			tr.unharmed()
		})
	}
	tr.finish()
}

func TestDonorFails(t *testing.T) {
	tr := newTrial(t)
	for _, p := range []*fleet.Proc{tr.donor.agent.Proc, tr.donor.db.Proc} {
		for _, phase := range []string{"connect", "copy"} {
			tr.run(fmt.Sprint(p.Name(), " killed in ", phase), func() {
				if phase == "connect" {
					tr.at(phase, func() { tr.must(p.Kill()) })
				} else {
					tr.begin()
					tr.recipient.until(copying)
					tr.must(p.Kill())
				}
				tr.recipient.ends("failed " + phase)
				tr.must(p.Start(tr.Context()))
				tr.unharmed()
			})
		}
	}
	tr.donor.db.ExpectEnd()
	tr.run("a switch onto the donor", func() {
		tr.stopWrites()
		tr.begin()
		tr.recipient.until(copying)
		tr.must(tr.switchover("--to", tr.donor.index))
		tr.recipient.ends("failed copy: .*switch")
		tr.primary, tr.donor = tr.donor, tr.primary
		tr.unharmed()
	})
	tr.finish()
}

func TestSwapFails(t *testing.T) {
	tr := newTrial(t)
	h := tr.recipient
	for _, phase := range []string{"prepare", "swap", "follow"} {
		tr.run("cancelled in "+phase, func() {
			tr.at(phase, func() { tr.must(tr.zeroctl("clone", "cancel", h.db.Addr())) })
			h.ends("cancelled " + phase)
			tr.unharmed()
		})
	}
	tr.run("the new server is killed", func() {
		tr.at("follow", h.killServer)
		h.ends("failed follow")
		tr.unharmed()
	})
	tr.run("the stop command fails", func() {
		tr.must(h.agent.Restart(tr.Context(), "--clone-stop-command", "echo no such unit; exit 5"))
		tr.begin()
		h.ends("failed stop: .*no such unit")
		tr.must(h.agent.Restart(tr.Context(), "--clone-stop-command", "mariadb-admin --no-defaults -S "+h.db.Socket()+" shutdown"))
		tr.unharmed()
	})
	tr.run("the primary dies before the swap", func() {
		tr.at("stop", func() {
			tr.stopWrites()
			tr.must(tr.primary.db.Kill())
			tr.must(tr.fleet.AwaitDryRun(tr.Context(), "orders", "--failover"))
		})
		h.ends("failed stop")
		tr.must(tr.primary.db.Start(tr.Context()))
		tr.primary.db.ExpectEnd()
		tr.unharmed()
	})
	tr.finish()
}

// The only replica of a lossless group is dead, so the donor's commits wait for the recipient.
func TestDonorWaitsForTheRecipient(t *testing.T) {
	onlyLong(t)
	s := newScene(t)
	primary, h := s.plain(), s.plain()
	s.group([]string{"clone_alone: false"}, "--clone-rate", "8MiB")
	h.killServer()
	s.await(func() error { return s.zeroctl("clone", "start", h.db.Addr(), "--force", "--no-wait") })
	written := make(chan error, 1)
	go func() {
		_, err := primary.db.DB().ExecContext(t.Context(), "DELETE FROM app.t LIMIT 1")
		written <- err
	}()
	h.ends("failed copy: .*commits wait for an acknowledgement.*--hold-writes")
	s.configure("policy: available")
	s.await(func() error { return expect(len(written) > 0, "the commit still waits") })
	s.must(<-written)
	// The keepers learn from the donor's next heartbeat that no commit waits.
	s.await(func() error { return s.zeroctl("clone", "start", h.db.Addr(), "--force", "--no-wait") })
	h.ends("done")
	s.sameRows(primary, h)
}

func TestUnusualDonors(t *testing.T) {
	onlyLong(t)
	s := newScene(t)
	s.sh("printf '1;%%064d\n' 7 >keys")
	encrypted := []string{"--plugin-load-add=file_key_management", "--file-key-management-filename=" + s.path("keys"), "--innodb-encrypt-tables", "--innodb-encrypt-log"}
	donor, h := s.plain(encrypted...), s.plain(encrypted...)
	donor.seed()
	donor.startAgent("--clone-donate-outside", "--clone-token-ref", s.ref("theirs", secret))
	h.startAgent("--clone-external-donor", donor.ip+":7302", "--clone-external-secret-ref", s.ref("external", secret))
	external := &agentpb.CloneRequest{External: true}

	s.must(donor.db.Restart(s.Context(), "--version=12.9.1-MariaDB"))
	s.fails(h.clone(external), "the same major version")
	s.must(donor.db.Restart(s.Context()))
	donor.db.ExpectEnd()
	donor.sql("CREATE TABLE app.far (i INT) DATA DIRECTORY='" + donor.file("tmp") + "'")
	donor.sql("CREATE TABLE app.memory ENGINE=MEMORY SELECT 1", "XA START 'x'; DELETE FROM app.t LIMIT 1; XA END 'x'; XA PREPARE 'x'")
	s.must(h.clone(external))
	s.must(h.db.Follow(s.Context(), donor.db, replication))
	donor.db.DB().SetMaxIdleConns(0) // ends the session that prepared the transaction
	s.await(func() error { return donor.db.Exec(s.Context(), "XA COMMIT 'x'") })
	s.sameRows(donor, h)
}
