package replication

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// A job of root keeps writing on an errant server.
func TestErrantCopiesAreBounded(t *testing.T) {
	var state mysql.State
	f := newScene(state).follower(t, fakeDatabase{})
	why := notTakenBack(&mysql.ErrantError{GTIDs: []mysql.GTID{{Server: 7, Seq: 9}}}, mysql.ErrErrantData)
	for i := range 2 * maxCopies {
		state.GTIDBinlogState = fmt.Sprintf("0-7-%d", 9+i)
		f.markErrant(t.Context(), state, mysql.Source{Host: "db1", Port: 3306, GTIDState: "0-1-5"}, why)
		if got := f.errant; got.rebuild == "" || got.unsaved != (i >= maxCopies) {
			t.Errorf("after write %d: %+v", i+1, got)
		}
	}
}
