package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/wait"
)

// event takes the primary away, by a signal to its server or, without one, by a planned move.
type event struct {
	name   string
	signal syscall.Signal
}

var events = []event{{"planned move", 0}, {"clean stop", syscall.SIGTERM}, {"kill -9", syscall.SIGKILL}, {"frozen server", syscall.SIGSTOP}}

// outcome is what the clients saw of one event.
type outcome struct {
	Pause   float64 `json:"pauseSeconds"` // the longest time without an acknowledged write
	Failed  int     `json:"failed"`       // writes that were aborted, or have an unknown outcome
	Refused int     `json:"refused"`      // other errors, mostly of logins
	Written int     `json:"written"`
}

// renewal is the lifetime of a connection, as in an application's pool. Galera drains a server without errors that way.
const renewal = 2 * time.Second

// play runs one event under four writers. It fails if an acknowledged write is missing afterwards.
func (s *system) play(ctx context.Context, e event) (o outcome, err error) {
	old, err := s.restore(ctx)
	if err != nil {
		return o, err
	}
	var pools [2]*sql.DB
	for i := range pools {
		if pools[i], err = s.open(); err != nil {
			return o, err
		}
		defer pools[i].Close()
	}
	started := time.Now()
	writers := load.Start(ctx, load.Config{
		DBs: pools[:1], Connections: 4, Every: 25 * time.Millisecond, Timeout: time.Minute, After: s.lastWrite,
		Route: func() (*sql.DB, func()) { return pools[time.Since(started)/renewal%2], func() {} },
	})
	defer writers.Stop()
	wait.Sleep(ctx, renewal/2)
	span := load.Span{From: time.Now()}
	if err := s.cause(ctx, e, old); err != nil {
		return o, err
	}
	primary, err := s.primary(ctx, old)
	if err != nil {
		return o, err
	}
	moved, _ := writers.Acknowledged()
	if err := await(ctx, "writes resume", func(context.Context) error {
		if o.Written, _ = writers.Acknowledged(); o.Written < moved+10 {
			return errors.New("none is acknowledged")
		}
		return nil
	}); err != nil {
		return o, err
	}
	wait.Sleep(ctx, renewal)
	writers.Stop()
	span.To, s.lastWrite = writers.Span().To, writers.Last()
	failures := load.Count(writers.Failures(span))
	o.Pause, o.Failed, o.Refused = writers.Gap(span).Seconds(), failures[load.InDoubt]+failures[load.Aborted], failures[load.Other]
	o.Written, _ = writers.Acknowledged()
	loss, err := writers.Examine(ctx, s.servers[primary].DB(), stage.Database)
	if err != nil || len(loss.Lost)+len(loss.Doubled)+len(loss.Partial) > 0 {
		return o, errors.Join(err, fmt.Errorf("the new primary's rows are not those that were acknowledged: %+v", loss))
	}
	switch server := s.servers[old]; {
	case e.signal == syscall.SIGSTOP && server.Running():
		err = server.Kill()
	case e.signal != 0:
		ending, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		_, err = server.Wait(ending)
	}
	return o, err
}

// restore brings back the server that the previous event has ended, and returns the primary's index.
func (s *system) restore(ctx context.Context) (int, error) {
	for i, server := range s.servers {
		if !server.Running() {
			if err := s.rejoin(ctx, i); err != nil {
				return 0, err
			}
		}
	}
	if err := errors.Join(s.ready(ctx), s.caughtUp(ctx)); err != nil {
		return 0, err
	}
	return s.primary(ctx, -1)
}

func (s *system) cause(ctx context.Context, e event, primary int) error {
	if e.signal == 0 {
		return s.move(ctx, primary)
	}
	if e.signal == syscall.SIGTERM && s.beforeStop != nil {
		if err := s.beforeStop(ctx, primary); err != nil {
			return err
		}
	}
	s.servers[primary].ExpectEnd()
	return s.servers[primary].Signal(e.signal)
}
