package health

import (
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// sourceContact tracks when a replica last heard from its source, judged by the received position and the heartbeat count.
type sourceContact struct {
	source     string
	heartbeats uint64
	position   uint64
	file       string
	at         time.Time
}

func (h *sourceContact) look(r *mysql.Replication) {
	if r == nil {
		*h = sourceContact{}
		return
	}
	if h.source == r.Source() && h.heartbeats == r.Heartbeats && h.position == r.ReadSourcePos && h.file == r.SourceFile {
		return
	}
	first := h.source != r.Source()
	*h = sourceContact{source: r.Source(), heartbeats: r.Heartbeats, position: r.ReadSourcePos, file: r.SourceFile, at: h.at}
	if first {
		h.at = time.Time{} // a first reading shows no change
		return
	}
	h.at = time.Now()
}

// ago returns the milliseconds since the last contact, or -1 if unknown.
func (h *sourceContact) ago() int64 {
	if h.at.IsZero() {
		return -1
	}
	return time.Since(h.at).Milliseconds()
}
