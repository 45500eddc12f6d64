package binlog

import (
	"cmp"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/transport/binlogevent"
)

// maxUnzipWindow is what MySQL's highest compression level needs.
const maxUnzipWindow = 128 << 20

// Event is an event without its header and checksum.
type Event struct {
	Type byte
	Body []byte // valid during the visit
	Cut  bool   // Body lacks its end
}

// Events is Next, and passes each event to visit, with at most limit bytes of its body. The events inside a compressed
// transaction take the place of MySQL's payload event. After an error, visit may have seen damaged events.
func (r *Reader) Events(limit int, visit func(Event)) (Transaction, error) {
	t, err := r.Peek()
	if err != nil {
		return t, err
	}
	incident := false
	v := visitor{limit: int64(limit), visit: func(e Event) {
		incident = incident || e.Type == binlogevent.Incident
		visit(e)
	}}
	t, err = r.walk(t, func(e event) error {
		in := &eventReader{r: r, left: e.size}
		var err error
		if r.mySQL && e.kind == binlogevent.TransactionPayload {
			err = r.unpack(e, in, &v)
		} else {
			_, err = v.read(in, e.size)
		}
		if failure := in.close(); failure != nil || err == nil {
			return failure
		}
		return r.corrupt("bad compressed transaction (" + err.Error() + ")")
	})
	t.Incident = t.Incident || incident
	return t, err
}

// visitor reads events from a stream, and calls visit with at most limit bytes of each body.
type visitor struct {
	limit int64
	visit func(Event)
	buf   []byte
}

// read passes one event, and returns its size. The size 0 means that the event's header tells.
func (v *visitor) read(in io.Reader, size int64) (int64, error) {
	var header [headerSize]byte
	if _, err := io.ReadFull(in, header[:]); err != nil {
		return 0, err
	}
	h := binlogevent.HeaderOf(header[:])
	if size = cmp.Or(size, int64(h.Size)); size < headerSize {
		return 0, io.ErrUnexpectedEOF
	}
	kept := min(size-headerSize, v.limit)
	if int64(cap(v.buf)) < kept {
		v.buf = make([]byte, kept)
	}
	if _, err := io.ReadFull(in, v.buf[:kept]); err != nil {
		return 0, err
	}
	dropped, err := io.CopyN(io.Discard, in, size-headerSize-kept)
	if err == nil {
		v.visit(Event{h.Type, v.buf[:kept], dropped > 0})
	}
	return size, err
}

// unpack passes the events inside a payload event.
func (r *Reader) unpack(e event, in io.Reader, v *visitor) (err error) {
	const end, method, plainSize, zstdMethod = 0, 2, 3, 0
	f := fields{rest: e.body}
	var compressed bool
	var size uint64
	for kind := f.packed(); kind != end && !f.bad; kind = f.packed() {
		value := fields{rest: f.take(int(min(f.packed(), window)))}
		switch kind {
		case method:
			compressed = value.packed() == zstdMethod
		case plainSize:
			size = value.packed()
		}
	}
	if f.bad {
		return io.ErrUnexpectedEOF
	}
	if _, err := io.CopyN(io.Discard, in, int64(headerSize+len(e.body)-len(f.rest))); err != nil {
		return err
	}
	if !compressed {
		size = uint64(e.size) - uint64(headerSize+len(e.body)-len(f.rest))
	} else if in, err = r.unzipped(in); err != nil {
		return err
	}
	plain := &io.LimitedReader{R: in, N: int64(size)}
	for plain.N != 0 {
		if _, err := v.read(plain, 0); err != nil {
			return err
		}
	}
	return nil
}

// unzipped returns a reader that decompresses in. The decoder starts no goroutine, so it needs no closing.
func (r *Reader) unzipped(in io.Reader) (_ io.Reader, err error) {
	if r.unzip == nil {
		r.unzip, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxUnzipWindow))
		return r.unzip, err
	}
	return r.unzip, r.unzip.Reset(in)
}

// eventReader reads one event up to its checksum.
type eventReader struct {
	r    *Reader
	left int64
	sum  uint32
	err  error // of the stream
}

func (e *eventReader) Read(p []byte) (int, error) {
	if e.err != nil || e.left == 0 {
		return 0, cmp.Or(e.err, io.EOF)
	}
	var b []byte
	if b, e.err = e.r.peek(int(min(int64(len(p)), e.left, window))); e.err != nil {
		return 0, e.err
	}
	n := copy(p, b)
	e.left, e.sum, e.err = e.left-int64(n), crc32.Update(e.sum, crc32.IEEETable, b), e.r.pass(io.Discard, b)
	return n, e.err
}

// close reads the rest, and checks the checksum.
func (e *eventReader) close() error {
	if _, err := io.Copy(io.Discard, e); err != nil {
		return err
	}
	return e.r.checksum(io.Discard, e.sum)
}
