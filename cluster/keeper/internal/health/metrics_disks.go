package health

import (
	"cmp"
	"math"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// The owner of a volume is a datasource, or a keeper without a host group.
var (
	metricVolumeUsed    = groupMetric("zero_keeper_volume_used_bytes", "Used space of a server's or keeper's volume.", "owner", "volume")
	metricVolumeFree    = groupMetric("zero_keeper_volume_free_bytes", "Free space of the volume, without the blocks reserved for root.", "owner", "volume")
	metricVolumeInodes  = groupMetric("zero_keeper_volume_inodes_used_ratio", "Used share of the volume's inodes.", "owner", "volume")
	metricVolumeFullIn  = groupMetric("zero_keeper_volume_full_in_seconds", "Time until the volume is full; +Inf without steady growth.", "owner", "volume")
	metricVolumeContent = groupMetric("zero_keeper_volume_content_bytes", "What fills the volume.", "owner", "volume", "content")
)

func (c *collector) disks(out samples, state *fsm.State) {
	for _, g := range state.Groups() {
		for _, address := range g.Datasources {
			if beat := c.r.Presence.Agent(address); beat.Fresh() {
				out.volumes(g.Name, address, beat.Disks)
			}
		}
	}
	for name, disks := range c.r.Rehearsal.Disks() {
		out.volumes("", name, &disks)
	}
}

func (out samples) volumes(group, owner string, disks *api.Disks) {
	for _, v := range volumesOf(disks) {
		if v.Unknown != "" {
			continue
		}
		out.gauge(metricVolumeUsed, float64(v.UsedBytes), group, owner, v.Name)
		out.gauge(metricVolumeFree, float64(v.FreeBytes), group, owner, v.Name)
		out.gauge(metricVolumeInodes, v.InodeShare(), group, owner, v.Name)
		out.gauge(metricVolumeFullIn, cmp.Or(float64(v.FullInS), math.Inf(1)), group, owner, v.Name)
		for _, part := range v.Contents.Parts() {
			out.gauge(metricVolumeContent, float64(part.Bytes), group, owner, v.Name, strings.ReplaceAll(part.Name, " ", "_"))
		}
	}
}
