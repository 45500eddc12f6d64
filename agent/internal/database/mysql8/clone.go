package mysql8

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// errRestartFailed ends a successful CLONE on a server without a supervisor. The server then shuts down.
const errRestartFailed = 3707

// Errors of a clone into a directory, as under AppArmor, or for a tablespace with an absolute path.
const (
	errCreateFile      = 1004
	errCreateDirectory = 1006
	errOpenFile        = 1016
	errFileExists      = 1086
)

// errXAFailed answers XA RECOVER without XA_RECOVER_ADMIN.
const errXAFailed = 1401

// stopBeforeClone outlasts STOP REPLICA with half a transaction in the relay log (H1).
const stopBeforeClone = 90 * time.Second

// CloneFrom runs CLONE INSTANCE, which deletes the server's data, copies the donor's, and ends the server. A nil error is
// no success, because the connection may end with the server: ask PluginStatus.
//
// The deletion needs super_read_only=0. read_only stays on, and GuardClone narrows the gap.
//
// With d.Into the server keeps its data and goes on running, and a nil error means that the copy is complete.
func (s *Server) CloneFrom(ctx context.Context, d core.CloneDonor) error {
	host, port, err := core.SplitAddress(d.Address)
	if err != nil {
		return err
	}
	c, err := s.PluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.Discard()
	former, err := s.allowClone(ctx, c, d)
	if err == nil && d.Into != "" {
		_, err = c.Conn.ExecContext(ctx, "CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? DATA DIRECTORY=? REQUIRE SSL", d.User, host, port, d.Password, d.Into)
		switch core.ErrNumber(err) {
		case errCreateFile, errCreateDirectory, errOpenFile, errFileExists:
			err = fmt.Errorf("%w: %w", core.ErrCloneDirectory, err)
		}
	} else if err == nil {
		_, err = c.Conn.ExecContext(ctx, "CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? REQUIRE SSL", d.User, host, port, d.Password)
		if n := core.ErrNumber(err); n == 0 || n == errRestartFailed {
			return nil
		}
		err = fmt.Errorf("clone instance: %w", err)
	}
	return errors.Join(err, setGlobals(ctx, c, "restore the settings", former))
}

// allowClone changes the settings for a clone. It returns those that undo that, also with an error.
// It takes the change lock, because an Unfenced that is under way would set super_read_only again during the deletion.
func (s *Server) allowClone(ctx context.Context, c *core.Session, d core.CloneDonor) (former []global, _ error) {
	end, err := s.Begin(ctx, "allow the clone")
	if err != nil {
		return nil, err
	}
	defer end()
	was, err := c.Settings(ctx, "read the clone's settings", `SHOW GLOBAL VARIABLES WHERE Variable_name IN
('read_only','super_read_only','event_scheduler','clone_max_data_bandwidth','clone_ssl_ca','clone_ssl_cert','clone_ssl_key')`)
	if err != nil {
		return nil, err
	}
	changes, err := s.cloneSettings(ctx, d, was)
	if err != nil {
		return nil, err
	}
	for _, g := range slices.Backward(changes) {
		former = append(former, global{g.name, was[g.name]})
	}
	return former, setGlobals(ctx, c, "allow the clone", append(changes, global{"clone_valid_donor_list", d.Address}))
}

// global is a value of a global variable.
type global struct{ name, value string }

// cloneSettings lists what a clone changes of the settings was, in order.
func (s *Server) cloneSettings(ctx context.Context, d core.CloneDonor, was core.Record) (changes []global, _ error) {
	if was["event_scheduler"] == "ON" && d.Into == "" { // super_read_only=0 would start it, and read_only does not stop every definer
		changes = append(changes, global{"event_scheduler", "OFF"})
	}
	if d.Rate > 0 && was["clone_max_data_bandwidth"] == "0" {
		changes = append(changes, global{"clone_max_data_bandwidth", strconv.FormatInt(max(d.Rate>>20, 1), 10)})
	}
	if d.InGroup {
		t, err := s.SourceTLS(ctx)
		if err != nil {
			return nil, err
		}
		if t != nil && was["clone_ssl_ca"]+was["clone_ssl_cert"] == "" {
			files := []global{{"clone_ssl_ca", t.CA}, {"clone_ssl_cert", t.Cert}, {"clone_ssl_key", t.Key}}
			changes = append(changes, slices.DeleteFunc(files, func(g global) bool { return g.value == "" })...)
		}
	}
	if d.Into != "" {
		return changes, nil
	}
	return append(changes, global{"read_only", "ON"}, global{"super_read_only", "OFF"}), nil
}

func setGlobals(ctx context.Context, c *core.Session, what string, list []global) error {
	for _, g := range list {
		value, err := core.Quote(g.value)
		if _, notNumber := strconv.ParseUint(g.value, 10, 64); notNumber == nil {
			value = g.value
		}
		if err == nil {
			err = c.Exec(ctx, what+": "+g.name, "SET GLOBAL "+g.name+"="+value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// PluginStatus reads the state of the clone plugin.
func (s *Server) PluginStatus(ctx context.Context) (core.PluginStatus, error) {
	c, err := s.PluginSession(ctx)
	if err != nil {
		return core.PluginStatus{}, err
	}
	defer c.Close()
	status, err := c.Settings(ctx, "read status", statusQuery)
	if err != nil {
		return core.PluginStatus{}, err
	}
	started := int64(status.Uint("now") - status.Uint("Uptime"))
	rows, err := c.Query(ctx, "read the status of the clone plugin", `SELECT BEGIN_TIME, STATE, ERROR_NO, ERROR_MESSAGE, GTID_EXECUTED, PID, done, total, deletion
FROM performance_schema.clone_status, (SELECT SUM(DATA) done, SUM(ESTIMATE) total, MAX(IF(STAGE='DROP DATA', STATE, '')) deletion
FROM performance_schema.clone_progress) p`)
	if err != nil || len(rows) == 0 {
		return core.PluginStatus{Started: started}, err
	}
	r := rows[0]
	if r["STATE"] == "In Progress" && r.Uint("PID") == 0 && r.Uint("ERROR_NO") != 0 {
		r["STATE"], r["ERROR_MESSAGE"] = "Failed", "the server crashed during the copy"
	}
	return core.PluginStatus{
		Began: r["BEGIN_TIME"], State: r["STATE"], Error: r["ERROR_MESSAGE"], GTID: strings.ReplaceAll(r["GTID_EXECUTED"], "\n", ""),
		Session: r.Uint("PID"), Bytes: int64(r.Uint("done")), Total: int64(r.Uint("total")),
		Deleting: r["deletion"] != "" && r["deletion"] != "Not Started", Deleted: r["deletion"] == "Completed", Started: started,
	}, nil
}

// GuardClone keeps writers from a server whose clone runs. During the deletion offline_mode does that, and GuardClone
// ends whatever holds a lock. Afterwards super_read_only takes its place.
func (s *Server) GuardClone(ctx context.Context, of core.PluginStatus) error {
	s.IgnoreSource(true)
	if !of.Deleting {
		return nil
	}
	c, err := s.PluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.Discard() // the session may get a setting
	if of.Deleted {
		return setGlobals(ctx, c, "keep writers out", []global{{"super_read_only", "ON"}, {"offline_mode", "OFF"}})
	}
	if err := setGlobals(ctx, c, "keep writers out", []global{{"offline_mode", "ON"}}); err != nil {
		return err
	}
	return s.freeLocks(ctx, c)
}

// freeLocks ends the administrators' sessions, which offline_mode spares, and the prepared XA transactions. The deletion
// would wait a year for their locks. Only a server whose data is being deleted may lose such a transaction.
func (s *Server) freeLocks(ctx context.Context, c *core.Session) error {
	sessions, err := c.Clients(ctx, core.ClientsQuery)
	if err != nil {
		return err
	}
	var holders []core.Killed
	for _, p := range sessions {
		if p.User != s.Cfg.User && !p.Internal() {
			holders = append(holders, core.Killed{ID: p.ID, User: p.User})
		}
	}
	if err := c.Kill(ctx, holders); err != nil {
		return err
	}
	prepared, err := c.Query(ctx, "xa recover", statements.PreparedXA)
	if n := core.ErrNumber(err); n == errXAFailed || n == core.NumSpecificAccess { // as for an account outside a group
		s.Log.Info("the account may not list prepared XA transactions, which would hold up the deletion", "error", err)
		return nil
	}
	if err != nil || len(prepared) == 0 {
		return err
	}
	err = c.Exec(ctx, "log nothing", "SET SESSION sql_log_bin=0")
	for _, xa := range prepared {
		name, split := strings.TrimPrefix(xa["data"], "0x"), 2*int(xa.Uint("gtrid_length"))
		if _, bad := hex.DecodeString(name); err != nil || bad != nil || split > len(name) {
			return cmp.Or(err, fmt.Errorf("the prepared XA transaction %s has no readable name", core.Clip(xa["data"])))
		}
		err = c.Exec(ctx, "roll a prepared XA transaction back", fmt.Sprintf("XA ROLLBACK X'%s',X'%s',%d", name[:split], name[split:], xa.Uint("formatID")))
	}
	return err
}

// KillClone interrupts the CLONE statement of a PluginStatus.
func (s *Server) KillClone(ctx context.Context, of core.PluginStatus) error {
	c, err := s.PluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Exec(ctx, "interrupt the clone", fmt.Sprint("KILL QUERY ", of.Session))
}
