package mysql8

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const sha2Plugin = "caching_sha2_password"

// StoredPasswords implements core.PasswordFlavor. The primary password comes first.
func (*Server) StoredPasswords(ctx context.Context, c *core.Session, user string) (map[string][]string, error) {
	rows, err := c.Query(ctx, "read zero's accounts",
		"SELECT Host, plugin, authentication_string AS hash, User_attributes->>'$.additional_password' AS retained FROM mysql.user WHERE User = ?", user)
	if err != nil {
		return nil, err
	}
	hashes := map[string][]string{}
	for _, row := range rows {
		host := row["Host"]
		if row["plugin"] != sha2Plugin {
			return nil, core.OtherPlugin(user, host, row["plugin"], sha2Plugin)
		}
		hashes[host] = []string{row["hash"]}
		if row["retained"] != "" {
			hashes[host] = append(hashes[host], row["retained"])
		}
	}
	return hashes, nil
}

// indexOfPassword returns which of the hashes belongs to a password, or -1.
func indexOfPassword(hashes []string, password string) int {
	return slices.IndexFunc(hashes, func(hash string) bool {
		salted, known := strings.CutPrefix(hash, fmt.Sprintf("$A$%03X$", hashRounds/1000))
		return known && len(salted) > saltLength && hash == saltedHash(password, salted[:saltLength])
	})
}

// PasswordStatements implements core.PasswordFlavor. RETAIN keeps the primary password, and drops a retained one.
func (*Server) PasswordStatements(change core.PasswordChange, hashes []string) (statements []string) {
	add := func(password string) {
		statements = append(statements, "ALTER USER "+change.Account+" IDENTIFIED WITH "+sha2Plugin+" AS '"+passwordHash(password)+"' RETAIN CURRENT PASSWORD")
	}
	switch at := indexOfPassword(hashes, change.Next); {
	case change.Only && at != 0:
		add(change.Next)
	case at < 0:
		if indexOfPassword(hashes, change.InUse) > 0 {
			add(change.InUse)
		}
		add(change.Next)
	}
	if change.Only && len(hashes)+len(statements) > 1 {
		statements = append(statements, "ALTER USER "+change.Account+" DISCARD OLD PASSWORD")
	}
	return statements
}

// Unfenced implements core.PasswordFlavor. It lifts super_read_only, and leaves read_only on. The caller holds the change lock,
// so no promotion comes between. If the agent dies meanwhile, its successor finds the server half open, and fences it.
func (s *Server) Unfenced(ctx context.Context, c *core.Session, write func() error) error {
	on, err := steps{s}.Fenced(ctx, c)
	if err != nil {
		return err
	}
	if !on {
		return write()
	}
	scheduler, err := s.StopScheduler(ctx, c)
	if err != nil {
		return err
	}
	if scheduler == "ON" && !s.Cfg.ManageEvents {
		return errors.New("events could write while super_read_only is lifted for the change: set event_scheduler=OFF on this server")
	}
	return s.lift(ctx, c, write)
}

// UnfencedWithoutEvents is Unfenced for a server that has no enabled event, whose scheduler may therefore run.
func (s *Server) UnfencedWithoutEvents(ctx context.Context, c *core.Session, write func() error) error {
	on, err := steps{s}.Fenced(ctx, c)
	if err != nil {
		return err
	}
	if !on {
		return write()
	}
	return s.lift(ctx, c, write)
}

func (s *Server) lift(ctx context.Context, c *core.Session, write func() error) error {
	busy, err := core.ApplierBusy(ctx, c)
	if err != nil {
		return err
	}
	if busy { // super_read_only could not be set again, because that needs the global read lock
		return errors.New("it applies a long transaction, and changes its accounts afterwards")
	}
	// A script would fail halfway if the agent set super_read_only under it. With the lock, a script that begins now waits.
	got, err := c.Value(ctx, "take the lock of zero's accounts", "SELECT GET_LOCK("+scriptLock+", 0)")
	if err != nil {
		return err
	}
	if got != "1" {
		return errors.New("another session holds the lock " + scriptLock + ", as the SQL of zeroagent init does while it runs: " +
			"if this lasts, KILL the session that SELECT IS_USED_LOCK(" + scriptLock + ") names")
	}
	err = s.withoutSuperReadOnly(ctx, c, write)
	return errors.Join(err, c.Exec(ctx, "release the lock of zero's accounts", "DO RELEASE_LOCK("+scriptLock+")"))
}

func (s *Server) withoutSuperReadOnly(ctx context.Context, c *core.Session, write func() error) error {
	s.Unfencing.Add(1)
	defer s.Unfencing.Add(1)
	err := c.Exec(ctx, "lift super_read_only", "SET GLOBAL super_read_only=0")
	if err == nil {
		err = write()
	}
	return errors.Join(err, c.Exec(ctx, "set super_read_only", fenceStatement))
}
