package rebuilds

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/enter"
)

var (
	long = flag.Bool("long", false, "also run the fault matrices, MySQL and the measurements")
	tier fault.Tier
)

func TestMain(m *testing.M) {
	want, err := enter.Wanted()
	if err == nil {
		tier, err = enter.Enter(want)
	}
	if err != nil {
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
