package memorytables

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/binlogevent"
)

func sample(t testing.TB) (l layout) {
	for _, r := range []core.Record{{"type": "int"}, {"type": "binary", "octets": "4"}} {
		c, err := columnOf(r)
		if err != nil {
			t.Fatal(err)
		}
		l.columns = append(l.columns, c)
	}
	return l
}

const head = "\x01\x00\x00\x00\x00\x00\x01\x00\x02\x00\x02"

func TestRowsOfALogHaveOneForm(t *testing.T) {
	changes, err := sample(t).changes(rowEvents[binlogevent.UpdateRows], []byte(head+"\xff\xff"+"\xfc\x07\x00\x00\x00\x03a\x00\x00"+"\xfd\x01a"))
	if want := (change{"\x00\x07\x00\x00\x00\x01a", "\x01\x01a"}); err != nil || len(changes) != 1 || changes[0] != want {
		t.Errorf("%q, %v", changes, err)
	}
	for body, want := range map[string]error{"\xfd\x00\x07\x00\x00\x00": errPartialRow, "\xff\x00\x07": errEvent} {
		if _, err := sample(t).changes(rowEvents[binlogevent.DeleteRows], []byte(head+body)); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", body, err, want)
		}
	}
}

func FuzzEvents(f *testing.F) {
	f.Add(byte(binlogevent.WriteRows), []byte(head+"\xff\x00\x07\x00\x00\x00\x01a"))
	f.Add(byte(166), []byte("\x01\x00\x00\x00\x00\x00\x01\x00\x02\xff\x81\x05x"))
	l := sample(f)
	f.Fuzz(func(t *testing.T, kind byte, body []byte) {
		_, _, _ = l.mapped(body) // it must only not panic
		if e, ok := rowEvents[kind]; ok {
			changes, _ := l.changes(e, body)
			for _, c := range changes {
				if again := l.takeRow(&fields{rest: []byte(c.after)}); e.after && again != c.after {
					t.Errorf("%q is read as %q", c.after, again)
				}
			}
		}
	})
}
