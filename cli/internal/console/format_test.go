package console

import (
	"testing"

	"github.com/zerokeeper/zero/cli/internal/view"
)

func TestSizesReadAsInZeroctl(t *testing.T) {
	onPage := templateFuncs["bytes"].(func(any) string)
	for n, want := range map[uint64]string{0: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 33 << 19: "16.5 MiB", 1 << 50: "1.0 PiB"} {
		if onPage(n) != want || view.Size(n) != want {
			t.Errorf("%d bytes are %q on a page and %q in zeroctl, want %q", n, onPage(n), view.Size(n), want)
		}
	}
}
