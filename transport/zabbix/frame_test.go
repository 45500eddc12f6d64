package zabbix

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"testing"
	"testing/iotest"
	"time"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// forge builds a frame with any header.
func forge(flags Flags, length, reserved int64, body []byte) []byte {
	b := append([]byte(magic), byte(flags))
	for _, n := range []int64{length, reserved} {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
		if flags&FlagLarge == 0 {
			b = b[:len(b)-4]
		}
	}
	return append(b, body...)
}

func packed(flags Flags, reserved int64, body []byte) []byte {
	z := Encode(Compressed, body)[headerSize:]
	return forge(flags, int64(len(z)), reserved, z)
}

func TestFramesOfEverySize(t *testing.T) {
	for _, n := range []int64{1, freeSize - 1, freeSize, freeSize + 1, 2 * freeSize, 32 << 10} {
		body := bytes.Repeat([]byte{'x'}, int(n))
		for _, raw := range [][]byte{Encode(Plain, body), Encode(Compressed, body), forge(1, n, 7, body), forge(5, n, 0, body), packed(7, n, body)} {
			f, err := Read(iotest.DataErrReader(iotest.OneByteReader(bytes.NewReader(raw))), Limits{MaxSize: 32 << 10})
			if err != nil || !bytes.Equal(f.Body, body) || f.Flags != Flags(raw[4]) {
				t.Fatalf("%d bytes with flags %d: %v", n, raw[4], err)
			}
			if _, err := Read(bytes.NewReader(append(raw, 0)), Limits{}); !errors.Is(err, ErrFrame) {
				t.Errorf("%d bytes with flags %d and a trailing byte: %v", n, raw[4], err)
			}
		}
	}
	if got := Encode(7, nil)[4]; got != 3 {
		t.Errorf("the answer to a large frame has flags %d", got)
	}
}

func TestBadFramesCostLittle(t *testing.T) {
	body, zeros := []byte("{}"), make([]byte, 2<<20)
	checksum := Encode(Compressed, body)
	checksum[len(checksum)-1]++
	for name, c := range map[string]struct {
		raw  []byte
		want error
	}{
		"nothing":            {nil, io.EOF},
		"no header":          {[]byte(`{"request":"proxy data"}`), ErrFrame},
		"flags 0":            {forge(0, 2, 0, body), ErrFrame},
		"flags 2":            {packed(2, 2, body), ErrFrame},
		"flags 9":            {forge(9, 2, 0, body), ErrFrame},
		"claimed length":     {forge(1, DefaultMaxSize, 0, zeros[:9000]), ErrFrame},
		"length above limit": {forge(1, DefaultMaxSize+1, 0, body), ErrTooLarge},
		"highest length":     {forge(5, -1, 0, body), ErrTooLarge},
		"declared bomb":      {packed(3, 1<<30, zeros), ErrTooLarge},
		"hidden bomb":        {packed(3, 9000, zeros), ErrFrame},
		"reserved zero":      {packed(3, 0, body), ErrFrame},
		"reserved too low":   {packed(3, 1, body), ErrFrame},
		"reserved too high":  {packed(3, 3, body), ErrFrame},
		"impossible ratio":   {packed(3, DefaultMaxSize, body), ErrFrame},
		"not zlib":           {forge(3, 70000, DefaultMaxSize, zeros[:70000]), ErrFrame},
		"checksum":           {checksum, ErrFrame},
	} {
		var before, after runtime.MemStats
		budget := NewBudget(2 * DefaultMaxSize)
		runtime.ReadMemStats(&before)
		_, err := Read(bytes.NewReader(c.raw), Limits{Budget: budget})
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, c.want) || budget.Used() != 0 || allocated > 1<<20 {
			t.Errorf("%s: %v, %d bytes still charged, %d bytes allocated", name, err, budget.Used(), allocated)
		}
	}
}

func TestTruncatedFrames(t *testing.T) {
	raw := packed(7, 2, []byte("{}"))
	for n := 1; n < len(raw); n++ {
		if _, err := Read(bytes.NewReader(raw[:n]), Limits{}); !errors.Is(err, ErrFrame) || errors.Is(err, io.EOF) {
			t.Errorf("%d bytes: %v", n, err)
		}
	}
}

func TestSmallerFramesPassAFullBudget(t *testing.T) {
	for _, flags := range []Flags{Plain, Compressed} {
		limits := Limits{Budget: NewBudget(1 << 20)}
		var held []*Frame
		var admitted []int
		for _, size := range []int{250 << 10, 30 << 10, 100} {
			raw, n := Encode(flags, make([]byte, size)), 0
			for ; n < 50; n++ {
				f, err := Read(bytes.NewReader(raw), limits)
				if errors.Is(err, ErrBusy) {
					break
				}
				must(t, err)
				held = append(held, f)
			}
			admitted = append(admitted, n)
		}
		if admitted[0] != 3 || admitted[1] < 10 || admitted[2] != 50 || limits.Budget.Used() > 1<<20 {
			t.Errorf("flags %d: admitted %v with %d bytes", flags, admitted, limits.Budget.Used())
		}
		for _, f := range slices.Concat(held, held) {
			f.Release()
		}
		if used := limits.Budget.Used(); used != 0 {
			t.Errorf("flags %d: %d bytes remain charged", flags, used)
		}
	}
}

func TestSilentPeer(t *testing.T) {
	c, peer := net.Pipe()
	defer c.Close()
	defer peer.Close()
	limits := Limits{Timeout: time.Millisecond}
	if _, err := limits.Receive(c); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Receive: %v", err)
	}
	if err := limits.Send(c, Plain, Message{}); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Send: %v", err)
	}
}
