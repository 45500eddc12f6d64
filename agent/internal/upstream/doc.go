// Package upstream compares a server with its host group's source: an outside server, or the other site's proxies. It changes
// nothing there, and needs only REPLICATION SLAVE and REPLICATION CLIENT.
//
// [Watcher.Inspect] says whether the group can follow, and whether it needs a copy first. [Watcher.Run] samples the source's
// position for the lag, and notices a source that lacks what the server has. [Saver] keeps a frozen site's extra writes (R50).
//
// All of them compare GTIDs. A restored source that has used its lost GTIDs again before the next sample therefore goes
// unnoticed, and only the agent that has seen the loss remembers it.
package upstream
