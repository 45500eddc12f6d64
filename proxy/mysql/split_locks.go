package mysql

// announceTableLocks keeps the host group's reads on the primary from before a command that may lock a table for writing.
// It also does so in a group without ReadSplit, because a push can turn that on during the lock.
func (s *session) announceTableLocks(x *exchange) {
	locker := &s.splitting.locker
	if s.group.Reads != nil {
		locker.Watch(x.Info, x.Cmd.Data)
		if x.Stmt != nil {
			locker.Watch(x.Info, x.Stmt.Text)
		}
	}
	if !locker.Wants(x.Info, x.Text(), x.Cmd.Complete) {
		return
	}
	if group, ok := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup); ok {
		locker.Take(&s.srv.routerOf(group).Locks)
	}
}
