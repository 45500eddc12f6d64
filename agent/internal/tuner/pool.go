package tuner

import (
	"maps"
	"strings"

	"github.com/zerokeeper/zero/transport/tuning"
)

// pool returns how the server's next start divides its buffer pool, if the group has these settings.
func (h *host) pool(wanted values) tuning.Pool {
	options := values{}
	for _, option := range h.own {
		given, value, _ := strings.Cut(option[len("--"):], "=")
		name, _ := tuning.Name(given)
		options[name] = value
	}
	maps.Copy(options, wanted)
	return tuning.PoolOf(h.variables["version"].Value, options)
}

// runsWith reports whether a variable has a value, or what the server makes of that value.
func (h *host) runsWith(name, value string) bool {
	running := h.variables[name].Value
	size, _ := tuning.Number(value)
	has, _ := tuning.Number(running)
	return tuning.Same(name, running, value) || name == tuning.BufferPool && h.variables.Resized(size) == has
}

// poolNeedsRestart reports whether SET GLOBAL cannot give the buffer pool a size. wanted is the group's value: the server may
// round a number up, as its start does, but not a share of the memory.
func (h *host) poolNeedsRestart(value, wanted string) bool {
	if tuning.Same(tuning.BufferPool, h.variables[tuning.BufferPool].Value, value) {
		return false
	}
	size, _ := tuning.Number(value)
	ceiling, limited := tuning.Number(h.variables[tuning.BufferPool+"_max"].Value)
	resized := h.variables.Resized(size)
	share := wanted == tuning.Auto || strings.HasSuffix(wanted, "%")
	return limited && size > ceiling || resized == 0 || share && resized > size
}
