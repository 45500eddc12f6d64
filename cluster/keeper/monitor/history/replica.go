package history

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// pageBytes is the size from which a page takes no further block.
const pageBytes = 256 << 10

// replica answers the keepers' requests from the local file.
type replica struct {
	*file
	searches chan struct{}
	level    atomic.Bool // the last comparison with a majority left nothing to copy
}

func (r *replica) caughtUp() bool { return r.level.Load() && r.usage.Load().Complete }

func (r *replica) handlers() wire.Handlers {
	return wire.Handlers{
		api.HistoryPut:    r.put,
		api.HistoryFetch:  handle(r.fetch, nil),
		api.HistoryDigest: handle(r.digest, nil),
		api.HistoryFind:   handle(r.find, nil),
		api.HistoryMarks:  handle(r.report, nil),
	}
}

// put stores the one block in the request. An empty answer acknowledges the block.
// If the stamp is too low, the answer is a u64 that the next stamp should exceed.
func (r *replica) put(ctx context.Context, req *wire.Request) (*wire.Response, error) {
	blocks, err := indexAll(req.Body)
	if err != nil || len(blocks) != 1 {
		return nil, api.Errorf(api.BadRequest, "%s: %v", req.Name, errBlock)
	}
	var answer wire.Response
	return &answer, r.use(ctx, func() error {
		if u := r.usage.Load(); blocks[0].stamp <= max(u.Fence, u.Dropped, r.expiry()) {
			answer.Data = key(max(u.Fence, u.Newest, stampOf(r.clock.now())))
			return nil
		}
		return r.store(blocks...)
	})
}

func indexAll(data []byte) ([]indexed, error) {
	blocks, err := parseBlocks(data)
	all := make([]indexed, len(blocks))
	for i := 0; i < len(blocks) && err == nil; i++ {
		all[i], err = index(blocks[i])
	}
	return all, err
}

// stamps is a range that includes both ends.
type stamps struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

type fetchRequest struct {
	stamps
	Fence bool `json:"fence,omitempty"` // first raise the fence to Last
}

// page has all of a file's blocks from the requested first stamp up to Last.
type page struct {
	completeness
	Blocks  []byte `json:"blocks"`
	Last    uint64 `json:"last"`
	Dropped uint64 `json:"dropped"`
}

func (r *replica) fetch(ctx context.Context, req fetchRequest) (p page, err error) {
	if req.Fence {
		if req.Last >= maxStamp {
			return p, api.Errorf(api.BadRequest, "%s: the fence %d is not a stamp", api.HistoryFetch, req.Last)
		}
		if err := r.changeState(ctx, func(m *fileState) { m.Fence = max(m.Fence, req.Last) }); err != nil {
			return p, err
		}
	}
	err = r.view(ctx, func(t *tables) error {
		p = page{completeness: completeness{t.Complete}, Last: req.Last, Dropped: t.Dropped}
		c := t.heads.Cursor()
		for id, row := c.Seek(key(req.First)); id != nil && order.Uint64(id) <= p.Last; id, row = c.Next() {
			h, err := checked(id, row)
			if err != nil {
				return err
			}
			body, err := t.body(id, h)
			if err != nil {
				return err
			}
			b := block{order.Uint64(id), body}
			if p.Blocks = b.appendTo(p.Blocks); len(p.Blocks) >= pageBytes {
				p.Last = b.stamp
			}
		}
		return nil
	})
	return p, err
}

// digest summarises a file's blocks in a range. It is zero if there are none.
type digest struct {
	stamps        // of the first and the last block
	Hash   uint64 `json:"hash"`
}

func (r *replica) digest(ctx context.Context, in stamps) (d digest, err error) {
	err = r.view(ctx, func(t *tables) error {
		heads, spans := t.heads.Cursor(), t.spans.Cursor()
		first, _ := heads.Seek(key(in.First))
		if first == nil || order.Uint64(first) > in.Last {
			return nil
		}
		last, _ := t.heads.before(key(min(in.Last, maxStamp) + 1))
		d.stamps = stamps{order.Uint64(first), order.Uint64(last)}
		for k, row := spans.Seek(key(d.First &^ spanMask)); k != nil && order.Uint64(k) <= d.Last; k, row = spans.Next() {
			if _, err := checked(k, row); err != nil {
				return err
			}
			start := order.Uint64(k)
			if start >= in.First && start|spanMask <= in.Last {
				d.Hash ^= spanHash(row)
				continue
			}
			for id, _ := heads.Seek(key(max(start, in.First))); id != nil && order.Uint64(id) <= min(start|spanMask, in.Last); id, _ = heads.Next() {
				d.Hash ^= hash(id)
			}
		}
		return nil
	})
	return d, err
}

type marksRequest struct {
	Cursor   uint64 `json:"cursor,omitempty"`   // raise the saved cursor to this stamp
	Writable bool   `json:"writable,omitempty"` // fail unless the file takes blocks
	Peek     bool   `json:"peek,omitempty"`     // do not create an unused file
}

// report describes a file to the other keepers.
type report struct {
	fileState
	Status api.HistoryKeeper `json:"status"`
	Now    int64             `json:"now"` // Unix nanoseconds on the keeper's own clock
}

func (r report) complete() bool { return r.Complete }

func (r *replica) report(ctx context.Context, req marksRequest) (report, error) {
	if req.Peek && r.unused() {
		return report{Status: api.HistoryKeeper{MaxBytes: r.cfg.MaxBytes}}, nil
	}
	var problem error
	err := r.changeState(ctx, func(m *fileState) {
		m.Cursor = max(m.Cursor, req.Cursor)
		_, full := r.excess()
		problem = cmp.Or(full, r.failure)
	})
	u := r.usage.Load()
	status := api.HistoryKeeper{Values: u.Values, Bytes: u.size, MaxBytes: r.cfg.MaxBytes, Oldest: Cursor(u.Oldest).Time(), CaughtUp: r.caughtUp()}
	if problem != nil {
		status.Problem = problem.Error()
		if req.Writable {
			err = api.Errorf(api.StoreOperation, "%v", problem)
		}
	}
	return report{u.fileState, status, r.cfg.now().UnixNano()}, err
}
