package dbclient

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestMySQLLoginAndGTID(t *testing.T) {
	ctx := t.Context()
	s := testkit.StartServer(t, testkit.ServerConfig{Programs: testkit.MySQL(), Args: []string{"--gtid-mode=ON", "--enforce-gtid-consistency"}})
	const password = "longer than the salt of twenty bytes"
	if err := s.Exec(ctx, "SET sql_log_bin=0; CREATE USER app IDENTIFIED BY '"+password+"'; GRANT ALL ON *.* TO app"); err != nil {
		t.Fatal(err)
	}
	uuid, err := s.Value(ctx, "SELECT @@server_uuid")
	if err != nil {
		t.Fatal(err)
	}
	for _, number := range []string{"1", "2"} { // the first login finds the server's cache cold
		c, err := Dial(ctx, Config{Addr: s.Addr(), User: "app", Password: password})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.TrackCommits(ctx); err != nil {
			t.Fatal(err)
		}
		if ok, err := c.Exec(ctx, "CREATE DATABASE d"+number); err != nil || ok.GTID() != uuid+":"+number {
			t.Errorf("commit %s has the GTID %q: %v", number, ok.GTID(), err)
		}
	}
	_, err = Dial(ctx, Config{Addr: s.Addr(), User: "app", Password: "guess"})
	if e, answered := errors.AsType[*Error](err); !answered || e.Code != 1045 {
		t.Errorf("a wrong password: %v", err)
	}
}
