package retry

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// flaky holds one object, and fails until a time. Its first download breaks after three bytes, and starts an outage.
type flaky struct {
	store.Store
	object string
	cause  error
	outage time.Duration
	until  time.Time
}

func (f *flaky) String() string { return "flaky" }

func (f *flaky) Get(context.Context, string) (io.ReadCloser, error) {
	switch {
	case f.until.IsZero():
		f.until = time.Now().Add(f.outage)
		return io.NopCloser(io.MultiReader(strings.NewReader("abc"), iotest.ErrReader(f.cause))), nil
	case time.Now().Before(f.until):
		return nil, f.cause
	case f.object == "":
		return nil, store.ErrNotFound
	}
	return io.NopCloser(strings.NewReader(f.object)), nil
}

func (f *flaky) Put(_ context.Context, _ string, r io.Reader) error {
	data, err := io.ReadAll(r)
	f.object = string(data)
	if time.Now().Before(f.until) {
		return f.cause
	}
	return err
}

func TestOutageInTheMiddleOfAnObject(t *testing.T) {
	const limit = 15 * time.Minute
	for name, c := range map[string]struct {
		flaky
		want error
		took time.Duration
	}{
		"ten minutes":   {flaky{object: "abcdef", cause: store.ErrUnavailable, outage: 10 * time.Minute}, nil, 10 * time.Minute},
		"a lost mount":  {flaky{object: "abcdef", cause: store.ErrNoBucket, outage: time.Minute}, nil, time.Minute},
		"too long":      {flaky{object: "abcdef", cause: store.ErrNoBucket, outage: time.Hour}, store.ErrUnavailable, limit},
		"a new version": {flaky{object: "xyzdef", cause: store.ErrUnavailable, outage: time.Minute}, store.ErrUnavailable, time.Minute},
		"merged away":   {flaky{cause: store.ErrUnavailable, outage: time.Minute}, store.ErrUnavailable, time.Minute},
		"a refusal":     {flaky{cause: store.ErrDenied, outage: time.Minute}, store.ErrDenied, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := NewStore(&c.flaky, limit), time.Now()
			told := time.AfterFunc(30*time.Second, func() {
				if since, cause := s.Waiting(); !since.Equal(began) || cause != c.cause {
					t.Errorf("%s: waits since %v for %v", name, since, cause)
				}
			})
			defer told.Stop()
			body, _ := s.Get(t.Context(), "key")
			got, err := io.ReadAll(body)
			if late := time.Since(began) - c.took; !errors.Is(err, c.want) || err == nil && string(got) != c.object || late < 0 || late > lastPause {
				t.Errorf("%s: %q and %v after %v", name, got, err, time.Since(began))
			}
			if _, cause := s.Waiting(); cause != nil || body.Close() != nil {
				t.Errorf("%s: still waits for %v", name, cause)
			}
		})
	}
}

func TestPut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &flaky{cause: store.ErrNoBucket, until: time.Now().Add(time.Minute)}
		s := NewStore(f, 2*time.Minute)
		put := func() error { return s.Put(t.Context(), "key", strings.NewReader("whole")) }
		if err := put(); err != store.ErrNoBucket {
			t.Errorf("a wrong name: %v", err)
		}
		f.cause = store.ErrUnavailable
		if put() != nil || f.object != "whole" {
			t.Errorf("throttled: stored %q", f.object)
		}
		f.until = time.Now().Add(time.Hour)
		if first, began := put(), time.Now(); first == nil || put() == nil || time.Since(began) > 0 {
			t.Errorf("after %v, another write waited for %v", first, time.Since(began))
		}
	})
}
