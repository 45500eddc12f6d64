package console

import (
	"strings"
	"testing"
)

func TestHoldersOfLocksAreText(t *testing.T) {
	page := newBench(t, newFake(2)).get("queries").says("Locks that others wait for", "#41 dba 10.2.0.9:40100 db1", "running, waits for #41")
	if !strings.Contains(page.Body.String(), "shop.&lt;b&gt;stock") {
		t.Error("the table's name is not shown as text")
	}
}
