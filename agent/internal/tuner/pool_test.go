package tuner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/tuning"
)

func TestMySQLBufferPoolHasTheChosenSize(t *testing.T) {
	simnet.RealTime(t, "a MySQL server")
	testkit.NeedMySQL(t)
	if testing.Short() {
		t.Skip("it needs a buffer pool of 2 GiB")
	}
	r := newRig(t, testkit.MySQL())
	r.fatal = "nothing"
	version, err := r.Value(t.Context(), "SELECT @@version")
	r.must(err)
	order := tuning.BufferPool + "="
	if !strings.HasPrefix(version, "8.0.") {
		order = "innodb_buffer_pool_instances=8 " + order
	}
	bytes, err := tuning.Memory(r.PID())
	r.must(err)
	percent := 1152<<20*100/bytes + 1
	if bytes*percent/100 >= 2<<30 || bytes < 3<<30 {
		t.Skip("no share of this host's memory lies between 1152 MiB and 2 GiB")
	}
	r.order(fmt.Sprint(order, percent, "%"))
	r.must(r.tuner.Restart(t.Context(), ""))
	r.calm(r.look())
	r.runs(tuning.BufferPool+" innodb_buffer_pool_instances", "1073741824 8")
	r.is("a size that only a start gives", r.order(order+"512M").Pending, tuning.BufferPool+"=512M")

	r.calm(r.order(order + "1152M"))
	r.runs(tuning.BufferPool, "2147483648")
	clear(r.tuner.memory.Settled) // the agent has not seen the outcome of its own statement
	r.calm(r.look())
}
