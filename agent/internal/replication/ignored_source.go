package replication

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/durable"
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
	why string

	file string // empty: the memory ends with the process
	log  hclog.Logger
}

// Load reads what the previous agent process has left in dir. An unreadable file counts as a reason.
func (i *Ignoring) Load(dir string, log hclog.Logger) {
	i.file, i.log = filepath.Join(dir, "ignoring.json"), log
	if _, err := durable.ReadJSON(i.file, &i.why); err != nil {
		log.Warn("this replica counts as one that dropped transactions, until it receives again", "error", err)
		i.why = "its agent cannot read whether this server has acknowledged transactions and dropped them"
	}
}

// Why takes the server's newest state, and says why it may lack what it has acknowledged, or returns "".
func (i *Ignoring) Why(s mysql.State) string {
	i.mu.Lock()
	defer i.mu.Unlock()
	was := i.why
	if why := IgnoresSource(s); why != "" {
		i.why = why
	} else if s.Reachable && (s.Replication == nil || s.Replication.IORunning == "Yes") {
		i.why = ""
	}
	if i.why != was && i.file != "" {
		if err := durable.WriteJSON(i.file, i.why); err != nil {
			i.log.Error("the next agent process may not know that this replica has dropped transactions", "error", err)
		}
	}
	return i.why
}
