package activation

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	socketUnits = `Listen=@db (Stream)
Listen=/none/db.sock (Stream)
Listen=[::]:3306 (Stream)
Id=db.socket
Triggers=db.service
ActiveState=active

Listen=/none/db.sock-extra (Stream)
Id=db-extra.socket
Triggers=db.service
ActiveState=active

Id=db-stopped.socket
Triggers=db.service
ActiveState=inactive

Listen=/none/db.sock-other (Stream)
Id=db@other.socket
Triggers=db@other.service
ActiveState=active
`
	serviceUnits = "MainPID=7\nId=db.service\n\nMainPID=0\nId=db@other.service\n"
)

func systemctl(stop func() error) func(context.Context, ...string) (string, error) {
	return func(_ context.Context, args ...string) (string, error) {
		switch {
		case args[0] == "stop":
			return "", stop()
		case slices.Contains(args, "*.socket"):
			return socketUnits, nil
		}
		return serviceUnits, nil
	}
}

func TestOnlyTheServersUnits(t *testing.T) {
	for _, c := range []struct {
		path string
		pid  int
		want string
	}{
		{"/none/db.sock", 0, "db.socket db-extra.socket"},
		{"/none/elsewhere", 7, "db.socket db-extra.socket"},
		{"/none/elsewhere", 8, ""},
		{"", 0, ""},
	} {
		names, err := (&Sockets{Path: c.path, Systemctl: systemctl(nil)}).listening(t.Context(), c.pid)
		if err != nil || strings.Join(names, " ") != c.want {
			t.Errorf("%+v: %q, %v", c, names, err)
		}
	}
}

func TestStopsForEachProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pid, stops atomic.Int32
		var alarm atomic.Value
		s := Sockets{
			Path: "/none/db.sock", PID: func() int { return int(pid.Load()) }, Alarm: func(text string) { alarm.Store(text) }, Log: hclog.NewNullLogger(),
			Systemctl: systemctl(func() error {
				if stops.Add(1) == 1 {
					return errors.New("access denied")
				}
				return nil
			}),
		}
		go s.Run(t.Context())
		synctest.Wait()
		if text, _ := alarm.Load().(string); !strings.Contains(text, "db.socket and db-extra.socket") || !strings.Contains(text, "access denied") {
			t.Errorf("the alarm is %q", text)
		}
		for _, want := range []int32{2, 3} {
			<-time.After(time.Minute)
			if stops.Load() != want || alarm.Load() != "" {
				t.Errorf("%d stops, want %d; the alarm is %q", stops.Load(), want, alarm.Load())
			}
			pid.Add(1)
		}
	})
}
