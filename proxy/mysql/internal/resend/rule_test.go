package resend

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestRule(t *testing.T) {
	says := func(f Former, err error) func() (Former, error) { return func() (Former, error) { return f, err } }
	var (
		dead      = says(Former{}, syscall.ECONNREFUSED)
		slow      = says(Former{}, context.DeadlineExceeded)
		full      = says(Former{}, &packet.Error{Code: packet.CodeConCount})
		stopping  = says(Former{}, &packet.Error{Code: packet.CodeServerShutdown})
		restarted = says(Former{Restarted: true}, nil)
		writable  = says(Former{Gone: true}, nil)
		readOnly  = says(Former{Gone: true, ReadOnly: true}, nil)
	)
	const long = time.Second + time.Millisecond
	for name, tt := range map[string]struct {
		try           Try
		first, second error
	}{
		"a crash":                      {Try{End: Closed, Ran: time.Second, Ask: dead}, nil, ErrTwice},
		"a late crash":                 {Try{End: Closed, Ran: long, Ask: dead}, ErrRanLong, ErrRanLong},
		"a crash and a quick restart":  {Try{End: Broken, Ask: restarted}, nil, ErrTwice},
		"a hang":                       {Try{End: Unanswered}, nil, ErrTwice},
		"a late hang":                  {Try{End: Unanswered, Ran: long}, ErrRanLong, ErrRanLong},
		"KILL on the primary":          {Try{End: Closed, Primary: true, Ask: writable}, ErrKilled, ErrKilled},
		"KILL during a drain":          {Try{End: Closed, Primary: true, Switching: true, Ask: writable}, ErrKilled, ErrKilled},
		"KILL on a replica":            {Try{End: Closed, Ask: readOnly}, ErrKilled, ErrKilled},
		"KILL on a full server":        {Try{End: Closed, Primary: true, Ask: full}, ErrKilled, ErrKilled},
		"KILL on a slow server":        {Try{End: Announced, Ask: slow}, ErrKilled, ErrKilled},
		"a fence":                      {Try{End: Closed, Ran: long, Primary: true, Ask: readOnly}, nil, nil},
		"a fence of a full server":     {Try{End: Closed, Ran: long, Switching: true, Ask: full}, nil, nil},
		"a blocked applier":            {Try{End: Closed, Ran: long, Switching: true, Ask: readOnly}, nil, nil},
		"a clean stop":                 {Try{End: Announced, Ran: long, Ask: dead}, nil, nil},
		"a clean stop under way":       {Try{End: Closed, Ran: long, Ask: stopping}, nil, nil},
		"a clean stop of MariaDB":      {Try{End: Closed, Ran: long, Stopping: true, Ask: dead}, nil, nil},
		"KILL before a clean stop":     {Try{End: Closed, Stopping: true, Ask: readOnly}, ErrKilled, ErrKilled},
		"a broken link":                {Try{End: Broken, Ran: long, Ask: writable}, nil, nil},
		"a relay that closes one side": {Try{End: Closed, Ran: long, Ask: says(Former{Lingers: true}, nil)}, nil, nil},
		"the end of a lease":           {Try{End: Harmless, Ran: long}, nil, nil},
	} {
		var r Record
		for i, want := range []error{tt.first, tt.second} {
			r.Add(tt.try)
			if !errors.Is(r.Refusal(), want) {
				t.Errorf("%s, try %d: %v, want %v", name, i+1, r.Refusal(), want)
			}
		}
	}
}
