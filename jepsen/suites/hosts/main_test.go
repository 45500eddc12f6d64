package hosts

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/enter"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// tier is what these tests run in.
var tier fault.Tier

func TestMain(m *testing.M) {
	want, err := enter.Wanted()
	if err == nil {
		tier, err = enter.Enter(want)
	}
	if err == nil { // the driver complains of connections that were lost; here that is on purpose
		err = mysql.SetLogger(hclog.NewNullLogger().StandardLogger(nil))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	goleak.VerifyTestMain(m)
}

func needRoot(t *testing.T) {
	t.Helper()
	if tier < fault.TierA {
		t.Skipf("NOT TESTED: this runs in tier %s and needs A: run as root", tier)
	}
}

// debian is the release that the hosts run.
var debian = cmp.Or(os.Getenv("ZERO_DEBIAN"), "12")

// made returns a path in the directory of bin that a target of the Makefile has made for the hosts' release.
func made(t *testing.T, target, dir, name string) string {
	t.Helper()
	if debian != "12" {
		dir += "-" + debian
	}
	path, err := filepath.Abs(filepath.Join(cmp.Or(os.Getenv("ZERO_BIN"), "../../../bin"), dir, name))
	if err == nil {
		path, err = filepath.EvalSymlinks(path) // a later make may change the link under running hosts
	}
	if err != nil {
		testkit.Missing(t, "the files of make "+target+" DEBIAN="+debian, err)
	}
	return path
}

// image returns the hosts' root file system.
func image(t *testing.T) string {
	t.Helper()
	return made(t, "host-image", "_image", "root")
}

// newLab creates hosts of the manual. Without root the test is skipped.
func newLab(t *testing.T, ctx context.Context, names ...string) *Lab {
	t.Helper()
	return newLabOf(t, ctx, NewLab, names...)
}

func newLabOf(t *testing.T, ctx context.Context, create func(f *fleet.Fleet, image, deb string) (*Lab, error), names ...string) *Lab {
	t.Helper()
	needRoot(t)
	f := fleet.ForTest(t, fleet.Options{})
	l, err := create(f, image(t), debianPackage(t, ctx, f))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // before the fleet is closed
		if t.Failed() {
			t.Log(l.Logs(30))
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := l.Add(ctx, names...); err != nil {
		t.Fatal(err)
	}
	return l
}

// limit is a context for a whole test. Its time begins once the test has the machine to itself.
// The kernel shares the cores among sessions, and systemd gives each service its own, so hosts would starve every other fleet.
func limit(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	fleet.Reserve(t, fleet.Machine)
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
