package rolestate

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/statefile"
)

func TestMoveForgetsNothing(t *testing.T) {
	at := func(address string) Memory {
		return Memory{Address: address, Primary: address, Abandoned: "bold:1," + address, Committed: 7, HighWater: "0-1-5", Acks: true}
	}
	dir := t.TempDir()
	if err := statefile.Role.In(dir).Write(at("old:1")); err != nil {
		t.Fatal(err)
	}
	if err := Move(dir, "new:1", []string{"other:1"}); !errors.Is(err, ErrForeign) {
		t.Errorf("another server's directory: %v", err)
	}
	for range 2 {
		var got Memory
		moved := Move(dir, "new:1", []string{"old:1"})
		if _, err := statefile.Role.In(dir).Read(&got); moved != nil || err != nil || got != at("new:1") {
			t.Errorf("%+v, %v, %v", got, moved, err)
		}
	}
}
