package healthy

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

var diskEntries = []*entry{
	{name: "agent-disk-full", kinds: kinds("agent-disk"), uses: startup, do: func(s *site, r *server) effect {
		return effect{undo: s.fill(s.volumeOf(r.agent), 0)}
	}},
	{name: "agent-disk-read-only", kinds: kinds("agent-disk"), uses: startup, do: func(s *site, r *server) effect {
		return effect{undo: s.protect(s.volumeOf(r.agent))}
	}},
	{name: "primary-agent-disk-full", kinds: kinds("agent-disk"), do: func(s *site, _ *server) effect {
		return effect{subject: s.primary().Addr(), undo: s.fill(s.volumeOf(s.primary().agent), 0)}
	}},
	{name: "log-disk-nearly-full", kinds: kinds("server-disk"), do: func(s *site, r *server) effect {
		return effect{undo: s.fill(s.volumeOf(r), 512<<10)}
	}},
	{name: "archive-disk-full", kinds: kinds("archive-behind"), uses: outage | sound, do: func(s *site, r *server) effect {
		storage := s.volume("archive")
		s.must(r.agent.Restart(s.Context(), "--backup-storage", storage, "--backup-continuous", "--backup-keepers-every=0"))
		s.recovers()
		undo := s.fill(storage, 0)
		for range 60 { // an archive may be a minute behind
			s.writes(writesPerSecond)
		}
		return effect{undo: undo}
	}},
	{name: "proxy-disk-full", kinds: kinds("proxy-disk"), uses: startup, do: func(s *site, _ *server) effect {
		return effect{subject: "p1", undo: s.fill(s.volumeOf(s.proxies[0]), 0)}
	}},
	{name: "keeper-disk-full", kinds: kinds("keeper-disk", "keeper-disk-low"), uses: outage, do: func(s *site, _ *server) effect {
		k := s.followingKeeper()
		return effect{subject: k.Name(), undo: s.fill(s.volumeOf(k), 0)}
	}},
}

// fill takes all free space of a volume, except for some bytes.
func (s *site) fill(volume string, except int64) (undo func()) {
	var fs unix.Statfs_t
	s.must(unix.Statfs(volume, &fs))
	size := int64(fs.Bavail)*fs.Bsize - except
	filler, err := os.Create(filepath.Join(volume, "filler"))
	s.must(err)
	// The volume's process may take a page first.
	for err = unix.Fallocate(int(filler.Fd()), 0, 0, size); errors.Is(err, unix.ENOSPC); err = unix.Fallocate(int(filler.Fd()), 0, 0, size) {
		size -= fs.Bsize
	}
	s.must(errors.Join(err, filler.Close()))
	return func() { s.must(os.Remove(filler.Name())) }
}

// protect makes a volume read-only. A remount would fail for the open files, so a read-only view covers the volume.
func (s *site) protect(volume string) (undo func()) {
	s.must(unix.Mount(volume, volume, "", unix.MS_BIND, ""))
	s.must(unix.Mount("", volume, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	return func() { s.must(unix.Unmount(volume, unix.MNT_DETACH)) }
}
