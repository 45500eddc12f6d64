package history

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/durable"
)

// One transaction removes at most about this much, so that appends never wait long.
const (
	trimBytes  = 4 << 20
	trimBlocks = 8192
)

// expiry returns the highest stamp that is too old. Nothing expires until a majority has confirmed the time.
func (f *file) expiry() uint64 {
	if !f.clock.known() {
		return 0
	}
	return stampOf(f.clock.now().Add(-f.cfg.MaxAge))
}

func stampOf(t time.Time) uint64 { return uint64(max(0, t.UnixNano())) }

// excess returns by how many bytes the blocks exceed their room. It fails if the volume is nearly full.
// An eighth of the room stays unused, for the pages that a transaction copies. The caller is inside use.
func (f *file) excess() (int64, error) {
	free, err := f.cfg.free(f.handle.Fd())
	if err != nil {
		return 0, fmt.Errorf("check the volume of %s: %w", f.path(), err)
	}
	if free < f.cfg.KeepFree {
		return 0, fmt.Errorf("the volume of %s has %d MiB free, and history leaves %d MiB to Raft: free some space", f.path(), free>>20, f.cfg.KeepFree>>20)
	}
	u := f.usage.Load()
	return u.used - min(f.cfg.MaxBytes, max(MinBytes, u.size+free-f.cfg.KeepFree))/8*7, nil
}

func freeBytes(fd uintptr) (int64, error) {
	volume, err := durable.VolumeOfFile(fd)
	return volume.Free, err
}

// store makes room for blocks and syncs them. The caller is inside use.
func (f *file) store(blocks ...indexed) error {
	excess, err := f.excess()
	if err != nil {
		return err
	}
	return f.write(func(t *tables) error {
		for _, x := range blocks {
			excess += int64(len(x.body))
		}
		err := f.trim(t, excess)
		for i := 0; i < len(blocks) && err == nil; i++ {
			err = t.add(blocks[i])
		}
		return err
	})
}

// trim removes expired blocks, and then the oldest blocks until excess bytes are free.
func (f *file) trim(t *tables, excess int64) error {
	expiry := f.expiry()
	for n, freed := 0, int64(0); n < trimBlocks && freed < trimBytes; n++ {
		id, row := t.heads.Cursor().First()
		if id == nil {
			break
		}
		h, err := checked(id, row)
		if err != nil {
			return err
		}
		if stamp := order.Uint64(id); stamp > expiry {
			if freed >= excess {
				break
			}
			t.Evicted = max(t.Evicted, stamp)
		}
		freed += int64(len(h) + head(h).size())
		if err := t.remove(id, h); err != nil {
			return err
		}
	}
	return nil
}

// tidy applies retention to an idle file, and tries a write again after a failure.
// It returns why the file takes no blocks.
func (f *file) tidy(ctx context.Context) error {
	return f.use(ctx, func() error {
		excess, full := f.excess()
		if oldest := f.usage.Load().Oldest; f.failure != nil || oldest != 0 && (excess > 0 || oldest <= f.expiry()) {
			if err := f.write(func(t *tables) error { return f.trim(t, excess) }); err != nil {
				return err
			}
		}
		return full
	})
}
