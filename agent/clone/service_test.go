package clone

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/internal/child"
)

func TestASlowStartIsAwaited(t *testing.T) {
	const never = 100 * time.Hour
	gaveUp := errors.New("exit status 1")
	for name, c := range map[string]struct {
		command               error
		appears, ends, serves time.Duration
		want                  error
	}{
		"the process appears late":             {nil, 2 * time.Minute, never, 3 * time.Minute, nil},
		"the command gives up during recovery": {gaveUp, 0, never, 10 * time.Minute, nil},
		"the command and the process fail":     {gaveUp, 0, time.Second, never, gaveUp},
		"the process ends":                     {nil, 0, time.Second, never, errNotServing},
		"no process appears":                   {nil, never, never, never, child.ErrNoProcessYet},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, ended := time.Now(), make(chan error, 1)
			ended <- c.command
			err := awaitStart(t.Context(), ended, func() sighting {
				age := time.Since(began)
				if age >= c.serves {
					return sighting{up: true}
				}
				return sighting{up: age >= c.appears && age < c.ends, login: io.EOF}
			})
			if !errors.Is(err, c.want) || errors.Is(err, child.ErrNoProcessYet) != (c.appears == never) {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
		})
	}
}
