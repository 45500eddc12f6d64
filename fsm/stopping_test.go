package fsm

// announcedStops is a chapter of level 20.
func announcedStops(r *rig) {
	r.do(CodeKeyMissing, &SetStopping{Group: "nowhere"})
	r.do(CodeStaleGeneration, &SetStopping{Group: "stops", Address: "stop-b:1"})
	r.do(0, &SetStopping{Group: "stops", Address: "stop-a:1"})
}
