package replication

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestCopyHasOwnWrites(t *testing.T) {
	for position, good := range map[string]bool{"0-1-12": true, "0-7-9": true, "0-7-8": false, "1-1-20": false} {
		if err := hasOwnWrites(mysql.State{ServerID: 7, GTIDSlavePos: position}, "0-7-9,0-1-15"); (err == nil) != good {
			t.Errorf("a copy at %s: %v", position, err)
		}
	}
}
