package binlog

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

func TestNextDDL(t *testing.T) {
	data := sample(t, "kinds.bin")
	next := func(data []byte, from int64) (int64, error) {
		return NextDDL(bytes.NewReader(data), from, int64(len(data)))
	}
	r, err := NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	// A format description or a Rotate event between two transactions belongs to neither.
	joined := slices.Concat(data[:1198], r.Header()[len(magic):], data[1198:])
	rotated := slices.Concat(data[:1198], r.Header()[len(magic):], r.rotation(), data[1198:])
	for _, log := range [][]byte{data, joined, rotated} {
		for from, want := range map[int64]int64{379: 548, 548: 1198, 713: 1198} {
			if got, err := next(log, from); got != want || err != nil {
				t.Errorf("from %d: %d, %v, want %d", from, got, err, want)
			}
		}
	}
	if got, err := next(data[:1198], 713); got != 1198 || err != nil {
		t.Errorf("without DDL: %d, %v", got, err)
	}
	if _, err := next(data[:945], 713); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a cut log: %v", err)
	}
}
