package core

// AckTimeoutMS is ten years, so that semi-sync never silently turns itself off. A day would be too short: a lossless
// group's writes may wait over a weekend.
const AckTimeoutMS = "315360000000"

// LeastTimeoutMS is ackTimeoutMS as the server reads it back.
const LeastTimeoutMS = 315_360_000_000

// Sound reports whether the semi-sync source never turns itself off and hides commits until they are acknowledged. why
// names the wrong setting.
func (ss SemiSync) Sound() (ok bool, why string) {
	switch {
	case ss.WaitPoint != "AFTER_SYNC":
		return false, "the wait point must be AFTER_SYNC: otherwise others see what may be lost"
	case ss.TimeoutMS < LeastTimeoutMS:
		return false, "rpl_semi_sync_master_timeout must be " + AckTimeoutMS + " ms: otherwise semi-sync silently turns itself off"
	case !ss.WaitNoReplica:
		return false, "rpl_semi_sync_master_wait_no_slave must be ON"
	}
	return true, ""
}

// SourceOn returns ss as SemiSyncSource(true) leaves it. Only the server knows the new SourceActive.
func (ss SemiSync) SourceOn() SemiSync {
	ss.SourceEnabled, ss.WaitPoint, ss.TimeoutMS, ss.WaitNoReplica, ss.ReplicaEnabled = true, "AFTER_SYNC", LeastTimeoutMS, true, false
	return ss
}

// ManagesSemiSync reports whether Config.SemiSync is set.
func (s *Server) ManagesSemiSync() bool { return s.Cfg.SemiSync }
