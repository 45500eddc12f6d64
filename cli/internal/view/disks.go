package view

import (
	"maps"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

// Disk is a volume, with the server or keeper that reports it.
type Disk struct {
	Owner string `json:"owner"`
	api.Volume
}

// Disks lists the volumes of agents, and then those of keepers. A keeper on the volume of an agent of its name shares that row.
func Disks(agents []api.Agent, keepers map[string]api.Disks) (list []Disk) {
	for _, a := range agents {
		if a.Disks == nil {
			continue
		}
		for _, v := range a.Disks.Volumes {
			if !a.Connected {
				v.Unknown = "its agent is not connected"
			}
			list = append(list, Disk{a.ID, v})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(keepers)) {
		for _, v := range keepers[name].Volumes {
			i := slices.IndexFunc(list, func(d Disk) bool { return d.Owner == name && d.ID == v.ID && d.Unknown == "" })
			if i < 0 || v.ID == "" {
				list = append(list, Disk{name, v})
				continue
			}
			shared := &list[i]
			shared.Holds = slices.Concat(shared.Holds, v.Holds)
			shared.Contents.Keeper = v.Contents.Keeper
			shared.Contents.Other = max(0, shared.Contents.Other-v.Contents.Keeper)
		}
	}
	return list
}
