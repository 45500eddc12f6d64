package boltpages

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

// bbolt's layout (format 2): pages of one size; the first two are roots ("meta
// pages"), written in turn. A page begins with
//
//	u64 id | u16 kind | u16 count | u32 pages that follow it
//
// and then has count elements of 16 bytes, each with the place of its key (and
// value) relative to itself. Numbers are the machine's; a file is not moved
// between machines of different byte orders.
const (
	boltMagic      = 0xED0CDAED
	boltVersion    = 2
	pageHeader     = 16
	elementSize    = 16
	metaSize       = 64 // bytes of a root, including its checksum of 8
	bucketHeader   = 16 // of a bucket's value: u64 root page, u64 sequence
	branchPage     = 1
	leafPage       = 2
	bucketElement  = 1
	maxPageDepth   = 32
	minBoltPage    = 512
	maxBoltPage    = 64 << 10
	freelistPage   = 16
	longFreelist   = 0xFFFF // as a count: the first element holds the real count
	noFreelistPage = 1<<64 - 1
)

// Check checks the structure of every reachable page in a bbolt file, but
// not the values. bbolt would panic on damage, even in its own goroutines, or
// read beyond its map. An empty file is valid.
//
// Both roots must be valid. bbolt would fall back to the older root and lose
// the last write, perhaps a vote.
func Check(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	if info.Size() == 0 {
		return nil
	}
	w := &pageWalk{file: f, size: info.Size()}
	root, err := w.roots()
	if err != nil {
		return err
	}
	return w.page(root, nil, nil, 0)
}

// pageWalk is one walk through a file.
type pageWalk struct {
	file  io.ReaderAt
	size  int64
	page0 int64  // size of a page
	count uint64 // pages ever allocated
	seen  []bool // by page
}

// boltRoot is what a good meta page says.
type boltRoot struct {
	pageSize          uint32
	root, pages, txid uint64
	freelist          uint64
}

// roots checks both meta pages and returns the root page of the newer one.
func (w *pageWalk) roots() (uint64, error) {
	first, err := w.meta(0)
	if err != nil {
		return 0, fmt.Errorf("the first root: %w", err)
	}
	w.page0 = int64(first.pageSize)
	second, err := w.meta(w.page0)
	if err != nil {
		return 0, fmt.Errorf("the second root: %w", err)
	}
	newest := first
	if second.txid > first.txid {
		newest = second
	}
	w.count = newest.pages
	if w.count > uint64(w.size/w.page0) {
		return 0, fmt.Errorf("the file was cut: %d bytes, want %d pages of %d", w.size, w.count, w.page0)
	}
	w.seen = make([]bool, w.count)
	if newest.freelist != noFreelistPage {
		return newest.root, w.freelist(newest.freelist)
	}
	return newest.root, nil
}

// freelist checks the list of free pages. bbolt would overwrite a used page that the list names.
func (w *pageWalk) freelist(id uint64) error {
	buf, err := w.read(id)
	if err != nil {
		return fmt.Errorf("the list of free pages: %w", err)
	}
	order := binary.NativeEndian
	count, ids := uint64(order.Uint16(buf[10:])), buf[pageHeader:]
	if count == longFreelist {
		count, ids = order.Uint64(ids), ids[8:]
	}
	if order.Uint16(buf[8:]) != freelistPage || count > uint64(len(ids)/8) {
		return fmt.Errorf("page %d is no list of free pages", id)
	}
	for i := range count {
		if err := w.claim(order.Uint64(ids[8*i:])); err != nil {
			return fmt.Errorf("the list of free pages: %w", err)
		}
	}
	return nil
}

func (w *pageWalk) meta(at int64) (boltRoot, error) {
	buf := make([]byte, metaSize+pageHeader)
	if _, err := w.file.ReadAt(buf, at); err != nil {
		return boltRoot{}, fmt.Errorf("read: %w", err)
	}
	m, order := buf[pageHeader:], binary.NativeEndian
	sum := fnv.New64a()
	sum.Write(m[:metaSize-8])
	r := boltRoot{pageSize: order.Uint32(m[8:]), root: order.Uint64(m[16:]), pages: order.Uint64(m[40:]), txid: order.Uint64(m[48:]), freelist: order.Uint64(m[32:])}
	switch {
	case order.Uint32(m) != boltMagic || order.Uint32(m[4:]) != boltVersion:
		return r, errors.New("not a database of this format")
	case order.Uint64(m[metaSize-8:]) != sum.Sum64():
		return r, errors.New("its checksum is wrong")
	case r.pageSize < minBoltPage || r.pageSize > maxBoltPage || r.pageSize&(r.pageSize-1) != 0:
		return r, fmt.Errorf("pages of %d bytes", r.pageSize)
	}
	return r, nil
}

// claim records the only permitted reference to a page.
func (w *pageWalk) claim(id uint64) error {
	if id < 2 || id >= w.count {
		return fmt.Errorf("page %d of %d is referred to", id, w.count)
	}
	if w.seen[id] {
		return fmt.Errorf("page %d is referred to twice", id)
	}
	w.seen[id] = true
	return nil
}

// read claims and returns a page with the pages that follow it.
func (w *pageWalk) read(id uint64) ([]byte, error) {
	if err := w.claim(id); err != nil {
		return nil, err
	}
	buf := make([]byte, w.page0)
	if _, err := w.file.ReadAt(buf, int64(id)*w.page0); err != nil {
		return nil, fmt.Errorf("page %d: %w", id, err)
	}
	if own := binary.NativeEndian.Uint64(buf); own != id {
		return nil, fmt.Errorf("page %d says it is %d", id, own)
	}
	more := uint64(binary.NativeEndian.Uint32(buf[12:]))
	if more >= w.count-id {
		return nil, fmt.Errorf("page %d: %d pages follow it, of %d", id, more, w.count)
	}
	for i := range more {
		if err := w.claim(id + 1 + i); err != nil {
			return nil, err
		}
	}
	buf = append(buf, make([]byte, int64(more)*w.page0)...)
	if _, err := w.file.ReadAt(buf[w.page0:], int64(id+1)*w.page0); err != nil {
		return nil, fmt.Errorf("page %d: %w", id, err)
	}
	return buf, nil
}

// page checks a page and what is below it. Its keys must be in [low, high).
func (w *pageWalk) page(id uint64, low, high []byte, depth int) error {
	if depth > maxPageDepth {
		return fmt.Errorf("page %d: too deep", id)
	}
	buf, err := w.read(id)
	if err != nil {
		return err
	}
	if err := w.content(buf, low, high, depth); err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	return nil
}

// content checks the elements of a page.
func (w *pageWalk) content(buf, low, high []byte, depth int) error {
	order := binary.NativeEndian
	kind, count := order.Uint16(buf[8:]), int(order.Uint16(buf[10:]))
	table := pageHeader + count*elementSize
	if (kind != branchPage && kind != leafPage) || table > len(buf) || (kind == branchPage && count == 0) {
		return fmt.Errorf("kind %#x with %d elements", kind, count)
	}
	keys := make([][]byte, count)
	values := make([][]byte, count)
	for i := range count {
		at := pageHeader + i*elementSize
		e := buf[at : at+elementSize]
		pos, keySize, valueSize := uint64(order.Uint32(e)), uint64(order.Uint32(e[4:])), uint64(0)
		if kind == leafPage {
			pos, keySize, valueSize = uint64(order.Uint32(e[4:])), uint64(order.Uint32(e[8:])), uint64(order.Uint32(e[12:]))
			if order.Uint32(e)&^bucketElement != 0 {
				return fmt.Errorf("element %d of kind %#x", i, order.Uint32(e))
			}
		}
		start := uint64(at) + pos
		if start < uint64(table) || start+keySize+valueSize > uint64(len(buf)) {
			return fmt.Errorf("element %d is at %d to %d of %d", i, start, start+keySize+valueSize, len(buf))
		}
		keys[i], values[i] = buf[start:start+keySize], buf[start+keySize:start+keySize+valueSize]
		belowRange := i == 0 && low != nil && bytes.Compare(keys[i], low) < 0
		notAscending := i > 0 && bytes.Compare(keys[i], keys[i-1]) <= 0
		aboveRange := high != nil && bytes.Compare(keys[i], high) >= 0
		if belowRange || notAscending || aboveRange {
			return fmt.Errorf("the key of element %d is out of order", i)
		}
	}
	for i := range count {
		e := buf[pageHeader+i*elementSize:]
		var err error
		switch {
		case kind == branchPage:
			below := high
			if i+1 < count {
				below = keys[i+1]
			}
			err = w.page(order.Uint64(e[8:]), keys[i], below, depth+1)
		case order.Uint32(e)&bucketElement != 0:
			err = w.bucket(values[i], depth)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// bucket checks a leaf's bucket, which has a root page or an inline page.
func (w *pageWalk) bucket(value []byte, depth int) error {
	if len(value) < bucketHeader {
		return fmt.Errorf("a bucket of %d bytes", len(value))
	}
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		return w.page(root, nil, nil, depth+1)
	}
	if len(value) < bucketHeader+pageHeader {
		return fmt.Errorf("a bucket of %d bytes", len(value))
	}
	inline := value[bucketHeader:]
	if binary.NativeEndian.Uint16(inline[8:]) != leafPage {
		return errors.New("a bucket of an unknown kind")
	}
	return w.content(inline, nil, nil, depth+1)
}
