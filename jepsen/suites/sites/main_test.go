package sites

import (
	"flag"
	"log"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var long = flag.Bool("long", false, "measure the write rate, the lag and the pause of a move")

func TestMain(m *testing.M) {
	if _, err := fleet.Isolate(); err != nil {
		log.Fatal(err)
	}
	if err := os.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Join(testkit.MySQLDir(), "bin")); err != nil { // a copy looks there for mysqld
		log.Fatal(err)
	}
	os.Exit(m.Run())
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
