package search

import (
	"testing"

	"github.com/zerokeeper/zero/agent/backup/internal/change"
	"github.com/zerokeeper/zero/transport/markers"
)

func TestMarkersAreListedOnlyByName(t *testing.T) {
	mark := change.Change{Kind: change.Update, Object: change.Table, Database: markers.Database, Name: "u_app"}
	if (Query{}).wantsObject(mark) || !(Query{Database: markers.Database}).wantsObject(mark) {
		t.Error("a marker's update is listed unasked, or not when asked for")
	}
	mark.Kind = change.Drop
	if !(Query{}).wantsObject(mark) {
		t.Error("the drop of the table is hidden")
	}
}
