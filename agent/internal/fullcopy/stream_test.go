package fullcopy

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
)

// timeline is a server whose answer changes each second. The last answer stays.
type timeline struct {
	start   time.Time
	answers []mysql.TemporaryTables
}

func (s timeline) TemporaryTables(context.Context) (mysql.TemporaryTables, error) {
	return s.answers[min(int(time.Since(s.start)/time.Second), len(s.answers)-1)], nil
}

type storage struct {
	io.Writer
	hurried bool
}

func (s *storage) Hurry() { s.hurried = true }

// The copy takes 2.5 s with its locks, and has the offset 20.
func TestTemporaryTables(t *testing.T) {
	at := func(offset, open uint64) mysql.TemporaryTables {
		return mysql.TemporaryTables{File: "binlog.000001", Offset: offset, Open: open}
	}
	for name, test := range map[string]struct {
		answers         []mysql.TemporaryTables
		copied, refused bool
	}{
		"none":                        {[]mysql.TemporaryTables{at(20, 0)}, true, false},
		"one closes in time":          {[]mysql.TemporaryTables{at(10, 1), at(20, 0)}, true, false},
		"one stays open":              {[]mysql.TemporaryTables{at(20, 1)}, false, true},
		"open only at the position":   {[]mysql.TemporaryTables{at(10, 0), at(20, 1), at(30, 0)}, true, true},
		"open only after it":          {[]mysql.TemporaryTables{at(10, 0), at(20, 0), at(30, 1)}, true, false},
		"open near an unseen offset":  {[]mysql.TemporaryTables{at(10, 0), at(15, 1), at(30, 0)}, true, true},
		"a primary that logs them":    {[]mysql.TemporaryTables{{Format: "MIXED"}}, false, true},
		"a primary's first, mid-copy": {[]mysql.TemporaryTables{at(10, 0), {Format: "MIXED"}}, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			to, copied := &storage{Writer: io.Discard}, false
			_, err := stream(t.Context(), timeline{time.Now(), test.answers}, to, hclog.NewNullLogger(), func(w io.Writer) (mariabackup.Position, error) {
				copied = true
				w.(mariabackup.Hurried).Hurry()
				time.Sleep(2500 * time.Millisecond)
				return mariabackup.Position{File: "./binlog.000001", Offset: 20}, nil
			})
			if copied != test.copied || to.hurried != copied || errors.Is(err, ErrTemporaryTables) != test.refused || !test.refused && err != nil {
				t.Errorf("%s: copied %v, hurried %v, %v", name, copied, to.hurried, err)
			}
		})
	}
}
