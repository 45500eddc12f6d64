package view

import (
	"cmp"

	"github.com/zerokeeper/zero/transport/api"
)

// DigestOrders lists the names that DigestOrder knows, for help and error texts.
const DigestOrders = "time, calls, mean, max, errors or rows"

var digestKeys = map[string]func(api.QueryFigures) uint64{
	"time":   func(f api.QueryFigures) uint64 { return f.TotalUS },
	"calls":  func(f api.QueryFigures) uint64 { return f.Calls },
	"mean":   func(f api.QueryFigures) uint64 { return f.TotalUS / max(f.Calls, 1) },
	"max":    func(f api.QueryFigures) uint64 { return f.MaxUS },
	"errors": func(f api.QueryFigures) uint64 { return f.Errors },
	"rows":   func(f api.QueryFigures) uint64 { return f.Rows + f.Affected },
}

// DigestOrder returns a comparison that sorts the heaviest digest first, or nil for an unknown name.
// Ties go by id and host group, so that rows keep their places when a page refreshes.
func DigestOrder(name string) func(a, b api.QueryDigest) int {
	key := digestKeys[name]
	if key == nil {
		return nil
	}
	return func(a, b api.QueryDigest) int {
		return cmp.Or(cmp.Compare(key(b.QueryFigures), key(a.QueryFigures)), cmp.Compare(a.ID, b.ID), cmp.Compare(a.HostGroup, b.HostGroup))
	}
}
