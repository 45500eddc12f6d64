package stream

import "encoding/binary"

// recordHead is the size of a TLS record's header, which ends with the length.
const recordHead = 5

// records reads many TLS records with one system call. No Read crosses the end of a record,
// so a TLS session never holds bytes that follow its last record.
type records struct {
	in    *intake
	buf   *buffer // nil while ahead is empty
	ahead []byte  // read from the socket, and not yet by TLS

	head [recordHead]byte // of the current record
	done int              // bytes of that record that TLS has read
}

func (r *records) Read(b []byte) (int, error) {
	if len(r.ahead) == 0 {
		buf, n, err := r.in.read()
		if err != nil {
			return 0, err
		}
		r.buf, r.ahead = buf, buf[headroom:headroom+n]
	}
	if r.done < recordHead {
		copy(r.head[r.done:], r.ahead)
	}
	// An incomplete header gives a wrong size. That size still exceeds the bytes that have arrived.
	size := recordHead + int(binary.BigEndian.Uint16(r.head[3:]))
	n := copy(b, r.ahead[:min(len(r.ahead), size-r.done)])
	r.done = (r.done + n) % size
	if r.ahead = r.ahead[n:]; len(r.ahead) == 0 {
		r.drop()
	}
	return n, nil
}

// drop forgets the bytes ahead.
func (r *records) drop() {
	if r.buf != nil {
		buffers.Put(r.buf)
	}
	r.buf, r.ahead = nil, nil
}
