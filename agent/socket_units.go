package agent

import (
	"github.com/zerokeeper/zero/agent/internal/activation"
	"github.com/zerokeeper/zero/transport/finding"
)

// wireSocketUnits keeps systemd from starting the server when somebody connects. path is the server's unix socket.
func (a *Agent) wireSocketUnits(path string) {
	if !activation.UnderSystemd() {
		return
	}
	units := &activation.Sockets{
		Path: path, Systemctl: activation.Systemctl, Log: a.log,
		PID:   func() int { return a.server.Status().PID },
		Alarm: func(text string) { a.alarms.SetWarning(finding.SocketActivation, text) },
	}
	a.loops = append(a.loops, units.Run)
}
