package rebuilds

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

var long = flag.Bool("long", false, "also run the fault matrices, MySQL's external donors and the measurements")

func TestMain(m *testing.M) {
	if _, err := fleet.Isolate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func onlyLong(t *testing.T) {
	t.Helper()
	if !*long {
		t.Skip("only with -long")
	}
}
