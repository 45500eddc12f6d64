package compare

import (
	"context"
	"database/sql"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// refusingServer answers every login with one error.
type refusingServer struct {
	Logins
	number uint16
}

func (refusingServer) Flavor() mysql.Flavor { return mysql.MySQL }

func (r refusingServer) DialVerify(context.Context, string) (*sql.Conn, func(), error) {
	return nil, nil, &driver.MySQLError{Number: r.number}
}

// A real server gives either 1045 or 1524 for a missing account, at random.
func TestMissingAccountIsNoOutage(t *testing.T) {
	for number, want := range map[uint16]string{1045: api.ObstacleAccount, 1524: api.ObstacleAccount, 1040: api.ObstacleUnreachable} {
		if got := obstacles(new(server).open(t.Context(), refusingServer{number: number})); len(got) != 1 || got[0].Kind != want {
			t.Errorf("error %d: %+v, want %s", number, got, want)
		}
	}
}
