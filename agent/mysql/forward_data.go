package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Each method of this file forwards a repair, an examination or a part of a copy to the server's flavor.

// SourceState reads a source's State.Executed as text, using the replication account.
// The result omits GTIDs that name other transactions on this server.
func (s *Server) SourceState(ctx context.Context, src Source) (string, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return "", err
	}
	return f.SourceState(ctx, src)
}

// SaveErrant copies the binary logs with errant transactions into a new directory below dir and returns its path.
// sourceState is the source's Executed. The copy goes back to the newest file whose initial state the source contains.
// An existing directory is kept.
func (s *Server) SaveErrant(ctx context.Context, sourceState, dir string) (path string, err error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return "", err
	}
	return f.SaveErrant(ctx, sourceState, dir)
}

// TakeBack makes a read-only server forget errant transactions that carry no data. A FLUSH without LOCAL is such a
// transaction, and its GTID breaks replication. TakeBack deletes the binary log but keeps the remaining GTID state and
// the relay log. ErrErrantData names a statement with data, or a transaction that it has displaced, and means that nothing changed.
func (s *Server) TakeBack(ctx context.Context, sourceState string) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.TakeBack(ctx, sourceState)
}

// Crashed reports whether the process before the running one ended without a shutdown. It reads the end of that process's
// last binary log, and says false if that file is gone.
func (s *Server) Crashed(ctx context.Context) (bool, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return false, err
	}
	return f.Crashed(ctx)
}

// LastRecovery returns when the server last began a binary log after a crash, in unix seconds, or 0 if its newest logs show
// no crash. Unlike Crashed, it looks past clean restarts.
func LastRecovery(ctx context.Context, s *Server) (int64, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return 0, err
	}
	return f.LastRecovery(ctx)
}

// PositionAtStart returns the position with which the running process started. Later writes of privileged accounts do
// not raise it. The result is later if the binary log of the start was purged.
func (s *Server) PositionAtStart(ctx context.Context) (GTIDPos, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.PositionAtStart(ctx)
}

// SetAtStart is PositionAtStart for both flavors.
func (s *Server) SetAtStart(ctx context.Context) (gtid.Set, error) {
	if _, err := s.flavor(ctx); err != nil {
		return gtid.Unknown(err), err
	}
	if s.Flavor() == MySQL {
		return s.mysql8().SetAtStart(ctx)
	}
	pos, err := s.mariadb().PositionAtStart(ctx)
	return pos.Set(), err
}

// SkipSequence makes a read-only primary continue its GTIDs far past its own position and past (R29). In GTID strict mode
// the server then refuses every replica whose position lies in the gap, so no GTID names two transactions.
//
// Setting gtid_slave_pos raises the server's counters. A logged FLUSH then makes the gap of the server's own domain durable.
func (s *Server) SkipSequence(ctx context.Context, past GTIDPos) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.SkipSequence(ctx, past)
}

// Preflight examines the server for a switch and changes nothing. Problems are findings. An error means that the server
// could not be queried.
func (s *Server) Preflight(ctx context.Context, o PreflightOptions) ([]Finding, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.Preflight(ctx, o)
}

// Readiness reads the named variables, and what else Readiness has. The names must be constants.
func (s *Server) Readiness(ctx context.Context, variables []string) (Readiness, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Readiness{}, err
	}
	return f.Readiness(ctx, variables)
}

// LogsAfter returns the position at which the oldest binary log begins. A server that is behind that position cannot
// follow this one. The statement hangs behind stalled commits, so ask only a replica.
func (s *Server) LogsAfter(ctx context.Context) (GTIDPos, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.LogsAfter(ctx)
}

// TryAgent logs in anew as the agent and its guard do. Once lost privileges are back, it replaces the agent's connections.
// Those that were opened meanwhile would lack the privileges for as long as they live.
func (s *Server) TryAgent(ctx context.Context) (Access, error) {
	return s.accountTester(ctx).TryAgent(ctx)
}

// TryBackup logs in as mariadb-backup would.
func (s *Server) TryBackup(ctx context.Context, user string, password func() (string, error)) (Access, error) {
	return s.accountTester(ctx).TryBackup(ctx, user, password)
}

// TrySource logs in to another server as replication would, with its TLS. It requests no binary log, because the
// server would take that for a replica.
func (s *Server) TrySource(ctx context.Context, src Source) (Access, error) {
	return s.accountTester(ctx).TrySource(ctx, src)
}

// Contents describes a server of any flavor.
func (s *Server) Contents(ctx context.Context) (Contents, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Contents{}, err
	}
	return f.Contents(ctx)
}

// Unacknowledged reports whether commits wait while no replica acknowledges.
func (s *Server) Unacknowledged(ctx context.Context) (bool, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return false, err
	}
	return f.Unacknowledged(ctx)
}

// ContinueAt gives a fresh physical copy its position, and the history that donorState has up to that position. The copy
// has no binary log, and its gtid_slave_pos lacks the donor's own writes.
func (s *Server) ContinueAt(ctx context.Context, position, donorState string) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.ContinueAt(ctx, position, donorState)
}

// Provenance describes the server. It returns ErrBinlogOff for a server without a binary log.
func (s *Server) Provenance(ctx context.Context) (Provenance, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return Provenance{}, err
	}
	return f.Provenance(ctx)
}

// WriterExecuted returns the gtid_executed of a MySQL server if it is writable, and otherwise that of its writable source.
func (s *Server) WriterExecuted(ctx context.Context) (gtid.Set, error) {
	return s.mysql8().WriterExecuted(ctx)
}

// LoggedAt returns the GTID position at an offset of a binary log file.
func (s *Server) LoggedAt(ctx context.Context, file string, offset uint64) (GTIDPos, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.LoggedAt(ctx, file, offset)
}

// DataSettings reads the present values. Only LogFilters needs a privilege, and is empty without it.
func (s *Server) DataSettings(ctx context.Context) (DataSettings, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return DataSettings{}, err
	}
	return f.DataSettings(ctx)
}

// TemporaryTables reads the server's counters. It waits for no backup lock.
func (s *Server) TemporaryTables(ctx context.Context) (TemporaryTables, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return TemporaryTables{}, err
	}
	return f.TemporaryTables(ctx)
}

// RewindAccounts returns SQL for restored data, which has the accounts of an earlier time. The SQL replaces the named users
// with this server's, including their hosts and passwords, and prepares BeginHistory. It holds hashes of passwords.
func (s *Server) RewindAccounts(ctx context.Context, users ...string) (string, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return "", err
	}
	return f.RewindAccounts(ctx, users...)
}

// CanStopEvents returns ErrEventsEnabled if a fence would now be refused with that error. It changes nothing.
func (s *Server) CanStopEvents(ctx context.Context) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.CanStopEvents(ctx)
}

// Events returns the status in mysql.event of each event, by DB.NAME.
func (s *Server) Events(ctx context.Context) (map[string]string, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.Events(ctx)
}

// BeginHistory logs the first transaction of each domain on a read-only server whose data got the SQL of RewindAccounts. It then
// enables the events that ran before. It returns the server's position, and notes for the operator. BeginHistory may be repeated.
//
// The sequence numbers lie far past both histories, so no GTID names two transactions, and the server refuses every
// replica of the abandoned history (R29). The writer is a stranger, because a change of the writer is what marks a branch in an
// archive. The server's own id would claim the abandoned transactions for the new history.
func (s *Server) BeginHistory(ctx context.Context, h NewHistory) (position string, notes []string, err error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return "", nil, err
	}
	return f.BeginHistory(ctx, h)
}

// CanBeginHistory returns nil if the agent's account has what BeginHistory needs.
func (s *Server) CanBeginHistory(ctx context.Context) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.CanBeginHistory(ctx)
}

// accountTester never fails. A trial only reads, and it must name its account and classify the failure even if no server greets.
func (s *Server) accountTester(ctx context.Context) database.Operations {
	_, _ = s.flavor(ctx) // the trial meets the same error
	return s.inner().Greeted()
}
