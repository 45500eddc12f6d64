package stream

import "context"

// Bridge relays between two streams until both directions have ended, and then releases both.
// Half-closes, resets and the boundaries of datagrams pass. The end of ctx resets both streams.
func Bridge(ctx context.Context, a, b *Stream, m Meter) error {
	defer a.release()
	defer b.release()
	d := &duplex{abort: func() {
		a.conn.Close()
		b.conn.Close()
	}}
	return d.run(ctx, func() error { return d.pass(a, b, m.Out) }, func() error { return d.pass(b, a, m.In) })
}

// pass relays one direction.
func (d *duplex) pass(dst, src *Stream, meter func(int)) (err error) {
	if !src.arrived() {
		err = dst.accept()
	}
	for err == nil && dst.outEnd == 0 {
		if err = src.next(); err != nil {
			return dst.end(nil, err)
		}
		err = d.passChunks(dst, src, meter)
	}
	return err
}

// passChunks relays bytes of the current data chunk. Chunks that have arrived with it share the write.
func (d *duplex) passChunks(dst, src *Stream, meter func(int)) (err error) {
	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	b := buf[:0]
	if src.conn.Plain() && dst.conn.Plain() && reservePipe(src.left) {
		d.count(meter, src.left)
		return dst.conn.broken(src.spliceTo(dst.conn.sock.tcp, dst.appendHead(b, kindData, src.left)))
	}
	for {
		n := min(src.left, copySize)
		if b, err = src.take(dst.appendHead(b, kindData, n), n); err != nil {
			return dst.end(b[:len(b)-n-headSize], err)
		}
		d.count(meter, n)
		if !src.arrived() { // at most readAhead bytes have arrived, and the buffer has room for those
			return dst.conn.write(b)
		}
		if err = src.next(); err != nil {
			return dst.end(b, err)
		}
	}
}
