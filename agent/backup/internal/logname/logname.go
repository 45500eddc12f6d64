package logname

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// Of returns the name of the file that r reads. first is the result of r's first Peek.
func Of(r *binlog.Reader, first binlog.Transaction, file string) string {
	created, serverID := r.Created()
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %s %s %d", r.Header(), r.Before(), first.ID(), first.Time.Unix()))
	return fmt.Sprintf("%s-%d-%s-%x", created.Format("20060102T150405Z"), serverID, store.Name(file), sum[:6])
}

// By reports whether the file of that name was created under a server_id.
func By(name string, serverID uint32) bool {
	_, rest, _ := strings.Cut(name, "-")
	return strings.HasPrefix(rest, fmt.Sprint(serverID, "-"))
}
