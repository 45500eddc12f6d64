package core

import (
	"strings"
	"testing"
	"time"
)

func TestAQueueLastsOnlyWithItsTransaction(t *testing.T) {
	ages, start := queueAges{}, time.Now()
	for _, look := range []struct {
		at, want time.Duration
		began    string
	}{{0, 0, "a"}, {3, 3, "a"}, {4, 0, "b"}, {9, 5, "b"}, {30, 0, "b"}} {
		now := start.Add(look.at * time.Second)
		ages.forget(now)
		if got := ages.saw(queueKey{7, look.began}, now); got != look.want*time.Second {
			t.Errorf("%+v: %v", look, got)
		}
	}
}

func TestBlockersHaveNoLiterals(t *testing.T) {
	for _, literal := range []string{"4711", "'secret'", `"secret"`, "0xCAFE"} {
		if got := DescribeBlockers([]Record{{"INFO": "UPDATE t1 SET pin = " + literal}}); !strings.HasSuffix(got, "UPDATE t1 SET pin =") {
			t.Error(got)
		}
	}
}
