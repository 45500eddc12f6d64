package series

import "testing"

func TestValuesOfReadOnly(t *testing.T) {
	for _, c := range []struct {
		values             []string
		readOnly, writable bool
	}{
		{[]string{"0", "OFF", "false"}, false, true},
		{[]string{"1", "ON", "true", "NO_LOCK", "no_lock_no_admin"}, true, false},
		{[]string{"", "yes"}, false, false},
	} {
		for _, v := range c.values {
			if ReadOnly(v) != c.readOnly || Writable(v) != c.writable {
				t.Errorf("%q: read-only %t, writable %t", v, ReadOnly(v), Writable(v))
			}
		}
	}
}
