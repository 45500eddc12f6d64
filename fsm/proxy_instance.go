package fsm

import "strings"

// instanceMark separates a proxy's name from the instance. No name contains it.
const instanceMark = "~"

// InstanceID is the id of the row that one process of a proxy has beside the row of the proxy's name, during a reload.
func InstanceID(name, incarnation string) string {
	return name + instanceMark + incarnation[max(0, len(incarnation)-8):]
}

// Name returns the proxy's name. It is the row's id, except in the row of an instance.
func (p *Proxy) Name() string {
	if name, _, marked := strings.Cut(p.ID, instanceMark); marked && p.ID == InstanceID(name, p.Incarnation) {
		return name
	}
	return p.ID
}

// IsInstance reports whether the row lists a process beside the one that has the proxy's name.
func (p *Proxy) IsInstance() bool { return p.Name() != p.ID }
