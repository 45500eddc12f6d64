package replication

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
)

// IgnoresSource says why a MySQL replica acknowledges its source's transactions and then drops them, or returns "".
// They never reach the relay log, so neither the received set nor the mark shows that they were acknowledged (R27).
func IgnoresSource(s mysql.State) string {
	r := s.Replication
	if s.Flavor != mysql.MySQL || r == nil || r.SourceServerID == 0 {
		return ""
	}
	const drops = "this server would acknowledge the transactions of %s and drop them, because %s"
	source := strconv.FormatUint(uint64(r.SourceServerID), 10)
	switch {
	case r.SourceServerID == s.ServerID:
		return fmt.Sprintf(drops, r.Source(), "both have the server_id "+source+": give this server another one")
	case slices.Contains(strings.Fields(strings.ReplaceAll(r.IgnoredServers, ",", " ")), source):
		return fmt.Sprintf(drops, r.Source(), "it ignores the server_id "+source+": run CHANGE REPLICATION SOURCE TO IGNORE_SERVER_IDS=() here")
	}
	return ""
}

// Ignoring remembers IgnoresSource until the replica receives again. Correcting the setting alone fetches nothing.
type Ignoring struct {
	mu  sync.Mutex // a leaf
	why dropReason

	dir string // empty: the memory ends with the process
	log hclog.Logger
}

// dropReason is the content of ignoring.json.
type dropReason string

// AssumeWorst makes an unreadable file count as a reason.
func (d *dropReason) AssumeWorst(error) {
	*d = "its agent cannot read whether this server has acknowledged transactions and dropped them"
}

// Load reads what the previous agent process has left in dir.
func (i *Ignoring) Load(dir string, log hclog.Logger) {
	i.dir, i.log = dir, log
	if _, err := statefile.Ignoring.In(dir).Read(&i.why); err != nil {
		log.Warn("this replica counts as one that dropped transactions, until it receives again", "error", err)
	}
}

// Why takes the server's newest state, and says why it may lack what it has acknowledged, or returns "".
func (i *Ignoring) Why(s mysql.State) string {
	i.mu.Lock()
	defer i.mu.Unlock()
	was := i.why
	if why := IgnoresSource(s); why != "" {
		i.why = dropReason(why)
	} else if s.Reachable && (s.Replication == nil || s.Replication.Receiving()) {
		i.why = ""
	}
	if i.why != was && i.dir != "" {
		if err := statefile.Ignoring.In(i.dir).Write(i.why); err != nil {
			i.log.Error("the next agent process may not know that this replica has dropped transactions", "error", err)
		}
	}
	return string(i.why)
}
