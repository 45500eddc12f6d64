package mysql8

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// receiveFirst starts the threads of a stopped replica with a backlog, which keeps its relay log (R53).
func (s *Server) receiveFirst(ctx context.Context, c *core.Session, src core.Source, f *core.Following) (started bool, err error) {
	r, err := readRelay(ctx, c)
	if err != nil || r.drained() || !s.readsOn(ctx, c) {
		return false, err
	}
	if !r.Applying() {
		if err := s.startApplying(ctx, c); err != nil {
			return false, err
		}
	}
	return s.ReceiveBesideBacklog(ctx, c, src, f)
}

// receiveAlone is Follow for a replica of src whose applier a person has stopped. Commits may wait for the receiver (R53).
// A change of the options would delete the relay log, so it needs one that is applied.
func (s *Server) receiveAlone(ctx context.Context, c *core.Session, src core.Source, options []string, f *core.Following) error {
	r, err := readRelay(ctx, c)
	if err != nil {
		return err
	}
	unfit := s.needsChange(ctx, c, r)
	if unfit != nil && !r.drained() {
		return core.NeedsApplier(unfit)
	}
	if err := s.EndReceiving(ctx, c); err != nil {
		return err
	}
	if r, err = readRelay(ctx, c); err != nil {
		return err
	}
	if unfit != nil && r.drained() {
		err = s.repoint(ctx, c, src, options, false)
		unfit = nil
	} else {
		err = s.startReceiving(ctx, c, src)
	}
	if err == nil {
		f.Replication, err = c.AwaitConnected(ctx, s.ConnectTimeout(src.Address()))
	}
	if err == nil && unfit != nil { // a transaction has arrived meanwhile
		err = core.NeedsApplier(unfit)
	}
	return err
}

// needsChange says why a start of the receiver does not do, or returns nil. A stale password works until its rotation ends.
func (s *Server) needsChange(ctx context.Context, c *core.Session, r relay) error {
	switch {
	case r.UsingGTID != core.UsingSlavePos:
		return errors.New("SOURCE_AUTO_POSITION is 0")
	case s.LacksTLS(r.Replication), r.ReceiverRuns() && (r.Readdress || r.StaleLogin || r.IOErrno != 0):
		return errors.New("it needs other options")
	case !s.readsOn(ctx, c):
		return errors.New("a crash may have torn its end")
	}
	return nil
}

func (s *Server) startReceiving(ctx context.Context, c *core.Session, src core.Source) error {
	if s.Cfg.SemiSync {
		if err := (steps{s}).SetReplica(ctx, c, !src.Async); err != nil {
			return err
		}
	}
	return c.Exec(ctx, "start the receiver", startReceiver)
}

// readsOn reports whether the applier will get past the present end of the relay log. A crash can end a file within an event.
// From 8.4 on the server trims that at its start.
func (s *Server) readsOn(ctx context.Context, c *core.Session) bool {
	if v, _ := s.Greeted(); v.AtLeast(8, 4) {
		return true
	}
	err := s.wholeRelayLog(ctx, c)
	if err != nil {
		s.Log.Info("the relay log may be torn, so the replica applies it before it receives", "why", err)
	}
	return err == nil
}

// wholeRelayLog returns nil if no file of the relay log ends within an event.
func (s *Server) wholeRelayLog(ctx context.Context, c *core.Session) error {
	// The agent starts no receiver behind a torn end, so a process that has received has none.
	received, err := c.Value(ctx, "ask whether the receiver has run",
		"SELECT COUNT(*) FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME='' AND LAST_QUEUED_TRANSACTION<>''")
	if err != nil || received != "0" {
		return err
	}
	files, err := s.RelayFiles(ctx, c)
	if err != nil {
		return err
	}
	for _, path := range files {
		if err := wholeEvents(ctx, path); err != nil && !errors.Is(err, os.ErrNotExist) { // the applier deletes files
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// wholeEvents returns nil if an unencrypted log ends with the end of an event.
func wholeEvents(ctx context.Context, path string) error {
	const magic, headerSize, lengthAt = "\xfebin", 19, 9
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	in, header := bufio.NewReaderSize(f, 1<<16), make([]byte, headerSize)
	if _, err := io.ReadFull(in, header[:len(magic)]); err != nil {
		return err
	}
	if string(header[:len(magic)]) != magic {
		return errors.New("it is encrypted or damaged")
	}
	for ctx.Err() == nil {
		if _, err := io.ReadFull(in, header); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if _, err := in.Discard(int(binary.LittleEndian.Uint32(header[lengthAt:])) - headerSize); err != nil {
			return fmt.Errorf("its last event is not whole: %w", err)
		}
	}
	return ctx.Err()
}
