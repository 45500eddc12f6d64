package restore

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeLeftIgnoresOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m meter
		m.begin("fetching")
		time.Sleep(time.Minute)
		m.set(25, 100)
		before := m.reading("")
		time.Sleep(10 * time.Minute)
		m.reading("waiting")
		if after := m.reading(""); before != after || after.String() != "fetching: 25%, 3m0s left" {
			t.Errorf("%v, and after an outage %v", before, after)
		}
	})
}
