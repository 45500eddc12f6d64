package console

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestDisks(t *testing.T) {
	f := newFake(1)
	disks := api.Disks{Volumes: []api.Volume{
		{Path: "/srv/data", UsedBytes: 94 << 30, FreeBytes: 6 << 30, FullInS: 5 * 3600, Severity: api.SeverityWarning, Contents: api.VolumeContents{BinaryLogs: 60 << 30}},
		{Path: "/srv/tmp", Unknown: "the volume does not answer"},
	}}
	f.view.Agents[0].Disks, f.view.KeeperDisks = &disks, map[string]api.Disks{"k1": disks}
	b := newBench(t, f)
	for _, page := range []string{"server?address=db1", ""} {
		b.get(page).says("/srv/data", "94%", "6.0 GiB", "about 5 h", "60.0 GiB of binary logs", "Unknown: the volume does not answer")
	}
}
