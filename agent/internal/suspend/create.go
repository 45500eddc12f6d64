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
func (s *Suspender) Create(ctx context.Context, db *mysql.Server, recorded string) (position string, err error) {
	ctx, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return "", err
	}
	defer release()
	state, err := s.Server.Probe(ctx)
	switch task := s.Server.Status().Clone; {
	case task.Runs():
		return "", errors.New(task.Why())
	case err != nil || !state.Empty:
		return state.GTIDBinlogPos, err
	case !s.Memory.Get().Site.Writes(): // R49
		return "", fmt.Errorf("%w, and takes its data from a source", ErrNotFirst)
	case recorded == "":
		err = mysql.WriteFirstFenced(ctx, db)
	case recorded != state.GTIDBinlogPos:
		return "", fmt.Errorf("%w: the group began at %s, and this server stands at %q", ErrNotFirst, recorded, state.GTIDBinlogPos)
	default:
		err = mysql.RemoveEmptyMark(state.DataDir)
	}
	if err != nil {
		return "", err
	}
	state, err = s.Server.Probe(ctx)
	s.Server.Recheck()
	return state.GTIDBinlogPos, err
}

// ErrNotFirst means that the host group was created on another data directory.
var ErrNotFirst = errors.New("its host group has run before")
