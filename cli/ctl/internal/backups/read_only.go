//go:build linux && !portable

package backups

import (
	"context"
	"fmt"
	"io"

	backupstore "github.com/zerokeeper/zero/agent/backup/store"
)

var errReadOnly = fmt.Errorf("%w: --read-only is given", backupstore.ErrDenied)

// readOnly is another fleet's repository, whatever the credentials allow.
type readOnly struct{ backupstore.Store }

func (readOnly) Put(context.Context, string, io.Reader) error { return errReadOnly }

func (readOnly) Delete(context.Context, string) error { return errReadOnly }
