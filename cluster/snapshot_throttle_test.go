package cluster

import (
	"bytes"
	"io"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// TestPacedSnapshot: a snapshot reaches the disk while it is written, whole, and
// raft may end it more than once.
func TestPacedSnapshot(t *testing.T) {
	s, err := openSnapshots(t.TempDir(), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	_, transport := raft.NewInmemTransport("")
	sink, err := s.Create(1, 9, 2, raft.Configuration{}, 1, transport)
	if err != nil {
		t.Fatal(err)
	}
	paced := sink.(*trailedSink).SnapshotSink.(*pacedSink)
	state := make([]byte, 3*paceBytes+paceBytes/2)
	for i := range state {
		state[i] = byte(i >> 10)
	}
	const piece = 64 << 10
	for i := 0; i < len(state); i += piece {
		if _, err := sink.Write(state[i:min(i+piece, len(state))]); err != nil {
			t.Fatal(err)
		}
		if left := paced.size - paced.sent; left >= paceBytes {
			t.Fatalf("%d bytes wait for the sync at the end", left)
		}
	}
	for range 2 {
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if err := sink.Cancel(); err != nil {
		t.Errorf("cancel after the end: %v", err)
	}
	_, in, err := s.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if back, err := io.ReadAll(in); err != nil || !bytes.Equal(back, state) {
		t.Errorf("%d bytes came back, want %d: %v", len(back), len(state), err)
	}
}
