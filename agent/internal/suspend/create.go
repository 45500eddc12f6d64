package suspend

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Create is the agent's part in the creation of a host group (R42), and returns the server's position. Without recorded,
// an empty server logs its first transaction and stays empty. The keepers record that position and call again with it.
// Only the server that wrote it then loses its mark, so no repetition opens a directory that was initialised later.
func (h *Handover) Create(ctx context.Context, db *mysql.Server, recorded string) (position string, err error) {
	ctx, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return "", err
	}
	defer release()
	s, err := h.Server.Probe(ctx)
	switch task := h.Server.Status().Clone; {
	case task.Runs():
		return "", errors.New(task.Why())
	case err != nil || !s.Empty:
		return s.GTIDBinlogPos, err
	case recorded == "":
		err = mysql.WriteFirstFenced(ctx, db)
	case recorded != s.GTIDBinlogPos:
		return "", fmt.Errorf("%w: the group began at %s, and this server stands at %q", ErrNotFirst, recorded, s.GTIDBinlogPos)
	default:
		err = mysql.RemoveEmptyMark(s.DataDir)
	}
	if err != nil {
		return "", err
	}
	s, err = h.Server.Probe(ctx)
	h.Server.Recheck()
	return s.GTIDBinlogPos, err
}

// ErrNotFirst means that the host group was created on another data directory.
var ErrNotFirst = errors.New("its host group has run before")
