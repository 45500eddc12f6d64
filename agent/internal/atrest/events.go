package atrest

import (
	"bufio"
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/zerokeeper/zero/transport/binlogevent"
)

const (
	eventHeader   = binlogevent.HeaderSize
	timeSize      = 4 // of the header's first field
	ignorableFlag = 0x80
	chunk         = 64 << 10 // a multiple of the block size
)

// eventCipher decrypts the events of a MariaDB log.
type eventCipher struct {
	// head is the file up to its first encrypted event. An ignorable event of equal size stands in for Start_encryption,
	// so that offsets stay valid and no reader decrypts a second time.
	head  []byte
	nonce [12]byte
	key   cipher.Block
	ctr   bool
}

// eventCipherOf returns nil unless a file begins as an encrypted log of MariaDB does. It changes start.
func eventCipherOf(start []byte) *eventCipher {
	const nonceAt, bareSize = eventHeader + 5, eventHeader + 17
	if len(start) < len(plainMagic)+eventHeader {
		return nil
	}
	at := int64(len(plainMagic)) + int64(binlogevent.HeaderOf(start[len(plainMagic):]).Size)
	if at+bareSize > int64(len(start)) || binlogevent.HeaderOf(start[at:]).Type != binlogevent.StartEncryption {
		return nil
	}
	event := start[at:]
	h := binlogevent.HeaderOf(event)
	size := int64(h.Size)
	if size != bareSize && size != bareSize+crc32.Size || size > int64(len(event)) {
		return nil
	}
	c := &eventCipher{head: start[:at+size], nonce: [12]byte(event[nonceAt:])}
	h.Type, h.Flags = binlogevent.Ignorable, h.Flags|ignorableFlag
	h.Put(event)
	clear(event[eventHeader:size])
	if size > bareSize {
		le.PutUint32(event[bareSize:], crc32.ChecksumIEEE(event[:bareSize]))
	}
	return c
}

// unlock reads the key, and tries it on the first event, which in a binary log is the GTID list. The file does not say whether it is in CBC or CTR.
func (c *eventCipher) unlock(file io.ReaderAt, find Finder) error {
	source, err := find.source()
	if err != nil {
		return err
	}
	if c.key, err = source.systemKey(); err != nil {
		return err
	}
	at, first := int64(len(c.head)), make([]byte, timeSize+aes.BlockSize)
	for _, c.ctr = range []bool{false, true} {
		_, err := io.ReadFull(c.section(file, at, at+int64(len(first))), first)
		switch h := binlogevent.HeaderOf(first); {
		case err == io.EOF || err == io.ErrUnexpectedEOF: // a crash has left no event
			return nil
		case err != nil:
			return err
		case h.Type == binlogevent.GTIDList && h.End == uint32(at)+h.Size, c.beginsRelayLog(file, at, h):
			return nil
		}
	}
	return fmt.Errorf("%w: key 1 of %s does not fit", ErrKey, source.File)
}

// beginsRelayLog reports whether the event at an offset is a whole rotation or format description. Its position is the source's.
func (c *eventCipher) beginsRelayLog(file io.ReaderAt, at int64, h binlogevent.Header) bool {
	if h.Type != binlogevent.Rotate && h.Type != binlogevent.FormatDescription || h.Size < eventHeader+crc32.Size || h.Size > chunk {
		return false
	}
	event, end := make([]byte, h.Size), h.Size-crc32.Size
	_, err := io.ReadFull(c.section(file, at, at+int64(h.Size)), event)
	return err == nil && crc32.ChecksumIEEE(event[:end]) == le.Uint32(event[end:])
}

func (c *eventCipher) section(file io.ReaderAt, from, to int64) io.Reader {
	at := max(from, int64(len(c.head)))
	size := max(0, to-at)
	events := &eventReader{eventCipher: c, in: bufio.NewReaderSize(io.NewSectionReader(file, at, size), int(min(size, chunk))+eventHeader), at: at}
	return io.MultiReader(io.NewSectionReader(bytes.NewReader(c.head), from, max(0, to-from)), events)
}

// eventReader decrypts events of any size in constant memory. It gives as many bytes as it gets, also of a torn event.
type eventReader struct {
	*eventCipher
	in    *bufio.Reader
	at    int64 // of the next byte of in
	left  int64 // of the current event
	iv    [aes.BlockSize]byte
	apply func(dst, src []byte)

	buffer, ready []byte
	err           error
}

func (r *eventReader) Read(p []byte) (n int, _ error) {
	for n < len(p) && (len(r.ready) > 0 || r.err == nil) {
		if len(r.ready) == 0 {
			r.err = r.fill()
		}
		copied := copy(p[n:], r.ready)
		n, r.ready = n+copied, r.ready[copied:]
	}
	if n > 0 {
		return n, nil
	}
	return 0, r.err
}

// fill decrypts the next event, or the next chunk of a large one.
func (r *eventReader) fill() error {
	if r.left > 0 {
		b, err := r.take(chunk)
		r.decrypt(b)
		return err
	}
	header, err := r.in.Peek(eventHeader)
	if err != nil {
		r.ready = header
		return err
	}
	size := binlogevent.HeaderOf(header).Size
	r.left = max(int64(size), eventHeader) // the reader of the events refuses a smaller size
	copy(r.iv[:], r.nonce[:])
	le.PutUint32(r.iv[len(r.nonce):], uint32(r.at))
	if r.ctr {
		r.apply = cipher.NewCTR(r.key, r.iv[:]).XORKeyStream
	} else {
		r.apply = cipher.NewCBCDecrypter(r.key, r.iv[:]).CryptBlocks
	}
	b, err := r.take(timeSize + chunk)
	// MariaDB keeps the size readable. It encrypts from the type on, with the time in the size's place.
	h := binlogevent.HeaderOf(b)
	h.Size = h.Time
	h.Put(b)
	r.decrypt(b[timeSize:])
	h = binlogevent.HeaderOf(b)
	h.Time, h.Size = h.Size, size
	h.Put(b)
	return err
}

// take makes at most so many bytes of the current event ready.
func (r *eventReader) take(most int64) ([]byte, error) {
	if most = min(most, r.left); most > int64(len(r.buffer)) {
		r.buffer = make([]byte, most)
	}
	n, err := io.ReadFull(r.in, r.buffer[:most])
	if err == io.ErrUnexpectedEOF {
		err = io.EOF
	}
	r.ready, r.at, r.left = r.buffer[:n], r.at+int64(n), r.left-int64(n)
	return r.ready, err
}

func (r *eventReader) decrypt(b []byte) {
	if partial := len(b) % aes.BlockSize; !r.ctr && partial > 0 {
		var mask [aes.BlockSize]byte
		r.key.Encrypt(mask[:], r.iv[:])
		tail := b[len(b)-partial:]
		subtle.XORBytes(tail, tail, mask[:])
		b = b[:len(b)-partial]
	}
	r.apply(b, b)
}
