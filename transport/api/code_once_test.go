package api

import (
	"fmt"
	"testing"
)

func TestAWrappedErrorShowsItsCodeOnce(t *testing.T) {
	code, msg := CodeOf(fmt.Errorf("db1: %w", Errorf(NotRecorded, "it waits")))
	if got := ErrorOf(code, msg, "").Error(); got != "db1: it waits (2120)" {
		t.Error(got)
	}
}
