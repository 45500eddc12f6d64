package rebuilds

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/durable"
)

// smallVolume is a group whose third host has a volume of its own, of which 70 % are used.
type smallVolume struct {
	*scene
	primary, h *host
}

func newSmallVolume(t *testing.T, flavor string) smallVolume {
	s := newSceneWith(t, fleet.Options{Flavor: flavor})
	primary, _, h := s.plain(), s.plain(), s.newHost()
	h.install()
	s.sh("mv db3 seed; mkdir db3; mount -t tmpfs -o size=1g,mode=755 tmpfs db3; cp -a seed/. db3; rm -r seed")
	s.Cleanup(func() { s.must(unix.Unmount(h.file(""), unix.MNT_DETACH)) })
	h.boot()
	s.group([]string{"auto_clone: false"}, "--clone-rate", h.db.Pick("64MiB", "16MiB")) // MySQL reports its progress only once a second
	primary.sql("CREATE TABLE app.docs (id SERIAL, b LONGBLOB)")
	for range 8 {
		primary.sql("INSERT INTO app.docs (b) VALUES (REPEAT('x', 5 << 20))")
	}
	s.sameRows(primary, s.hosts[1:]...)
	v := smallVolume{s, primary, h}
	v.leaveFree(v.used() * 3 / 7)
	return v
}

func (v smallVolume) used() int64 {
	disk, err := durable.VolumeOf(v.h.file(""))
	v.must(err)
	return disk.Total - disk.Free
}

func (v smallVolume) leaveFree(bytes int64) {
	v.Logf("%d MiB are used, and %d MiB are free", v.used()>>20, bytes>>20)
	v.must(unix.Mount("", v.h.file(""), "", unix.MS_REMOUNT, fmt.Sprint("size=", v.used()+bytes)))
}

func (v smallVolume) clone(flags ...string) error {
	return v.accepted(func() error { return v.zeroctl(append([]string{"clone", "start", v.h.db.Addr()}, flags...)...) })
}

func (v smallVolume) pushEdition(edition fleet.Edition) {
	c, file := v.configuration("auto_clone: false"), filepath.Join(v.fleet.Dir(), "edition.yaml")
	c.Edition = edition
	v.must(os.WriteFile(file, []byte(c.YAML()), 0o600))
	v.must(v.zeroctl("config", "push", file, "--yes", "--allow", "delete-data,admit-accounts"))
}

// serves checks that the third server has all rows and could be promoted, and counts the copies that clones have kept.
func (v smallVolume) serves(kept int) {
	v.Helper()
	v.settled(v.primary)
	v.primary.sql("INSERT INTO app.t (v) VALUES (UUID())")
	v.sameRows(v.primary, v.h)
	v.h.shows("SELECT SUM(LENGTH(b)) >> 20 FROM app.docs", "40")
	v.sh("test ! -e db3/data/zero-empty; test $(find db3 -name old -o -name rejected -o -name new | wc -l) = %d", kept)
	v.h.hasOnlyDeclaredFiles()
}

func TestSmallVolume(t *testing.T) {
	fleet.Variant(t, "TestAutoClone")
	testkit.NeedMaria(t)
	v := newSmallVolume(t, testkit.FlavorMariaDB)
	v.run("no consent", func() {
		v.pushEdition(fleet.Edition{Number: 1, Because: "its clones make no room"})
		v.fails(v.clone("--force"), "--delete-first")
		v.h.ends("failed connect: the copy needs")
		v.pushEdition(fleet.Edition{})
	})
	v.rebuilds()
}

func TestMySQLSmallVolume(t *testing.T) {
	onlyLong(t)
	testkit.NeedMySQL(t)
	newSmallVolume(t, testkit.FlavorMySQL).rebuilds()
}

func (v smallVolume) rebuilds() {
	h := v.h
	v.run("two others have its writes", func() {
		v.must(v.clone("--force"))
		v.serves(0)
	})
	if !*long {
		return
	}
	v.run("a kept copy goes before the data", func() {
		v.leaveFree(2 * v.used())
		v.must(v.clone("--force"))
		v.serves(1)
		v.leaveFree(64 << 20)
		v.must(v.clone("--force"))
		v.serves(1)
	})
	v.run("a write of its own needs a person", func() {
		v.must(v.zeroctl("repair", "old-data", h.db.Addr()))
		v.leaveFree(64 << 20)
		if h.db.Flavor() == testkit.FlavorMySQL { // its system tablespaces stay during the copy, and are most of this small server
			v.fails(v.clone("--delete-first"), "even without the old data")
			v.leaveFree(150 << 20)
		}
		v.must(h.agent.Pause(v.Context()))
		h.sql(h.db.Pick("DO 0", "SET GLOBAL super_read_only=0"), "CREATE TABLE app.mine (i INT PRIMARY KEY)", h.db.Pick("DO 0", "SET GLOBAL super_read_only=1"))
		v.must(h.agent.Resume())
		v.fails(v.clone("--force"), "transactions that the primary lacks")
		h.shows("SELECT COUNT(*) FROM app.mine", "0")
	})
	v.run("kills of agent and server", v.survivesKills)
}

// survivesKills orders one clone, and kills its host's processes in a later phase of each attempt.
func (v smallVolume) survivesKills() {
	h, phases := v.h, []string{"delete", "copy", "start"}
	if h.db.Flavor() == testkit.FlavorMySQL {
		phases = []string{"copy"}
	}
	v.must(v.clone("--delete-first", "--no-wait"))
	for _, phase := range phases {
		h.until(func(p *agentpb.CloneProgress) bool {
			_, unmarked := os.Stat(h.file("data/zero-empty"))
			begun := map[string]bool{"delete": unmarked == nil, "copy": copying(p), "start": true}
			return p.State == "running" && p.Phase == phase && begun[phase]
		})
		v.must(h.agent.Kill())
		h.killServer()
		v.must(v.zeroctl("group", "maintenance", "orders", "on", "--reason", "the next attempt waits"))
		v.must(h.agent.Start(v.Context()))
		h.ends("failed")
		v.statusSays("is empty, and takes no part")
		v.must(expect(v.switchover("--to", h.index, "--dry-run") != nil, "a server without data could be promoted"))
		v.must(v.zeroctl("group", "maintenance", "orders", "off"))
	}
	h.until(func(p *agentpb.CloneProgress) bool { return p.State == "done" })
	v.serves(0)
}
