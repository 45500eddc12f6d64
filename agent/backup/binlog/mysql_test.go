package binlog

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/binlogevent"
)

const madeUp = "aaaaaaaa-0000-4000-8000-000000000001"

func TestSampleOfMySQL(t *testing.T) {
	data := sample(t, "mysql.bin")
	all, err := transactions(data)
	var got []byte
	for _, x := range all {
		got = fmt.Appendln(got, x.From, x.ID(), x.Time.UnixMicro())
	}
	if err != io.EOF || !bytes.Equal(got, sample(t, "mysql.txt")) {
		t.Fatalf("%v after\n%s", err, got)
	}
	s, err := ReadSets(bytes.NewReader(data))
	own := madeUp + ":a_tag_of_the_greatest_length_032:9223372036854775806," + all[0].MySQL.UUID + ":1-17:blue:1-2"
	if err != nil || s.Before.String() != madeUp+":3:early:5" || s.Own.String() != own || s.InUse || s.Torn || s.End != all[len(all)-1].To {
		t.Errorf("%+v, %v", s, err)
	}
	data[len(magic)+17] |= inUse
	if s, err = ReadSets(bytes.NewReader(data[:all[2].To-1])); err != nil || !s.InUse || !s.Torn || s.Own.Count() != 2 || s.End != all[1].To {
		t.Errorf("after a crash: %+v, %v", s, err)
	}
	if _, err := ReadSets(bytes.NewReader(sample(t, "kinds.bin"))); err != ErrNotMySQL {
		t.Error(err)
	}
	copy(data, encryptedMagic)
	if _, err := transactions(data); !errors.Is(err, ErrEncrypted) || !strings.Contains(err.Error(), "binlog_encryption") {
		t.Error(err)
	}
}

// eventTypes returns the types of each transaction's events.
func eventTypes(data []byte) (all [][]byte, err error) {
	r, err := NewReader(bytes.NewReader(data))
	for err == nil {
		var types []byte
		if _, err = r.Events(100, func(e Event) { types = append(types, e.Type) }); err == nil {
			all = append(all, types)
		}
	}
	return all, err
}

func TestCompressedEvents(t *testing.T) {
	all, err := eventTypes(sample(t, "mysql.bin"))
	want := [][]byte{{33, 2, 29, 19, 30, 16}, {42, 2, 29, 19, 32, 16}, {33, 2, 29, 19, 31, 2, 38}}
	if err != io.EOF || !slices.EqualFunc(all[5:8], want, bytes.Equal) {
		t.Fatal(all, err)
	}
}

func TestEveryCutAndFlipOfMySQL(t *testing.T) {
	data := sample(t, "mysql.bin")
	all, _ := transactions(data)
	for whole := 3; whole < 7; whole++ { // tagged and compressed
		for at := all[whole].From + 1; at < all[whole].To; at += 3 {
			if got, err := eventTypes(data[:at]); !errors.Is(err, ErrTruncated) || len(got) != whole {
				t.Fatalf("cut at %d: %d transactions, %v", at, len(got), err)
			}
			data[at] ^= 0x10
			got, err := transactions(data)
			if types, unpacked := eventTypes(data); err == io.EOF || unpacked == io.EOF || len(got) != whole || len(types) != whole {
				t.Fatalf("flip at %d: %d transactions, %v, %v", at, len(got), err, unpacked)
			}
			data[at] ^= 0x10
		}
	}
}

// reseal renews the checksums of a changed log, so that the changes reach the decoders.
func reseal(data []byte) []byte {
	data = bytes.Clone(data)
	for rest := data[min(len(magic), len(data)):]; len(rest) > headerSize; {
		size := int(le.Uint32(rest[9:]))
		if size < headerSize+crc32.Size || size > len(rest) {
			break
		}
		le.PutUint32(rest[size-crc32.Size:], crc32.ChecksumIEEE(rest[:size-crc32.Size]))
		rest = rest[size:]
	}
	return data
}

func TestAnonymousTransaction(t *testing.T) {
	data := sample(t, "mysql.bin")
	all, _ := transactions(data)
	first := data[all[0].From:]
	first[4] = binlogevent.AnonymousGTID
	clear(first[headerSize+1:][:24])
	if s, err := ReadSets(bytes.NewReader(reseal(data))); err != nil || s.Anonymous != 1 || s.Own.Count() != uint64(len(all)-1) {
		t.Fatalf("%+v, %v", s, err)
	}
}

func TestPreviousWithoutTags(t *testing.T) {
	body := le.AppendUint64(nil, 1)
	body = append(body, bytes.Repeat([]byte{0xab}, 16)...)
	for _, n := range []uint64{2, 1, 8, 9, 10} {
		body = le.AppendUint64(body, n)
	}
	if set, ok := decodePrevious(body); !ok || set.String() != "abababab-abab-abab-abab-abababababab:1-7:9" {
		t.Error(set, ok)
	}
	if _, ok := decodePrevious(body[:len(body)-1]); ok {
		t.Error("a short event was accepted")
	}
}

// FuzzSets checks that both ways to read a log agree, and that every GTID belongs to the file's set.
func FuzzSets(f *testing.F) {
	data := sample(f, "mysql.bin")
	all, _ := transactions(data)
	for _, x := range all {
		f.Add(slices.Concat(data[:all[0].From], data[x.From:x.To]))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		data = reseal(data)
		all, _ := transactions(data)
		if unpacked, _ := eventTypes(data); len(unpacked) > len(all) {
			t.Fatalf("%d transactions with events, and %d without", len(unpacked), len(all))
		}
		s, err := ReadSets(bytes.NewReader(data))
		for _, x := range all {
			if err == nil && x.MySQL.Number > 0 && !(x.MySQL.In(s.Own) && s.Own.Covers(x.MySQL.Set())) {
				t.Fatalf("%s lacks %s", s.Own, x.ID())
			}
		}
	})
}
