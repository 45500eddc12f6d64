package core

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
)

// DataSettings are the settings of a server that shape its data. They hold no secret.
type DataSettings struct {
	Options     map[string]string `json:"options"`               // by their names in an option file
	Changed     []string          `json:"changed,omitempty"`     // the options that are not at their defaults
	Plugins     []string          `json:"plugins,omitempty"`     // libraries
	Directories map[string]string `json:"directories,omitempty"` // the options that put an engine's files outside the data directory
	LogFilters  map[string]string `json:"logFilters,omitempty"`  // binlog_do_db and binlog_ignore_db
	Zone        SystemZone        `json:"systemTimeZone"`
}

// ErrFiltered means that a replica's filters forbid a backup, an archive or a clone of it.
var ErrFiltered = errors.New("the copy would be incomplete")

// Provenance is what a restore must know about the server of a backup.
type Provenance struct {
	ServerID            uint32 `json:"serverId"`
	Version             string `json:"version"`
	State               string `json:"state"` // gtid_binlog_state, or MySQL's gtid_executed
	LowerCaseTableNames int    `json:"lowerCaseTableNames"`
}

// NewHistory describes the history that begins on restored data.
type NewHistory struct {
	From   GTIDPos           // of the restored data
	Past   GTIDPos           // the end of the abandoned history
	Writer uint32            // a server_id that no server has, and no other rewind has used
	Events map[string]string // as Events returned them for the abandoned data
}

// TemporaryTables describes the temporary tables that replicate as statements. No copy of a server has such a table, so
// the statements that use it afterwards fail on the copy.
type TemporaryTables struct {
	Open uint64 // on a replica; MariaDB does not count them on a primary
	// Format is the binlog_format of a primary that may have such tables: it is not ROW, and a session has created one.
	Format string

	// The end of the binary log at that moment.
	File   string
	Offset uint64
}

// At reports whether the binary log ended at an offset of a file, which may have a directory.
func (t TemporaryTables) At(file string, offset uint64) bool {
	return t.Offset == offset && filepath.Base(t.File) == filepath.Base(file)
}

// Provenance describes the server. It returns ErrBinlogOff for a server without a binary log.
func (o *Roles) Provenance(ctx context.Context) (Provenance, error) {
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return Provenance{}, err
	}
	defer c.Close()
	r, err := c.One(ctx, "describe the server", "SELECT @@global.server_id AS id, @@version AS v, @@log_bin AS logs, "+
		o.sql.History+" AS st, @@lower_case_table_names AS lc")
	if err == nil && !r.On("logs") {
		err = fmt.Errorf("%w: set log_bin", ErrBinlogOff)
	}
	return Provenance{ServerID: uint32(r.Uint("id")), Version: r["v"], State: r["st"], LowerCaseTableNames: int(r.Uint("lc"))}, err
}

// Unacknowledged reports whether commits wait while no replica acknowledges. A copy of the server waits behind such a commit.
func (o *Roles) Unacknowledged(ctx context.Context) (bool, error) {
	c, err := o.s.Session(ctx, o.s.Work)
	if err != nil {
		return false, err
	}
	defer c.Close()
	if err = o.HopelessAck(ctx, c); errors.Is(err, ErrWaitingForAck) {
		return true, nil
	}
	return false, err
}
