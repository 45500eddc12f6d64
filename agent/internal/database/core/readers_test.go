package core

import (
	"slices"
	"testing"
)

func TestReadersOf(t *testing.T) {
	found, dumps := readersOf([]Client{
		{Command: "Query", Host: "10.0.0.31:4000"},
		{Command: "Binlog Dump", Host: "10.0.0.22:41000"},
		{Command: "Binlog Dump", Host: "db3:41002"},
		{Command: "Binlog Dump", Host: "10.0.0.22:41004"}, // it reconnects
		{Command: "Binlog Dump", Host: "localhost"},       // by the socket
	}, "10.0.0.21:3307")
	var addresses []string
	for _, m := range found {
		addresses = append(addresses, m.Address)
		if !m.guessed {
			t.Errorf("%s counts as told", m.Address)
		}
	}
	if want := []string{"10.0.0.22:3307", "db3:3307", ""}; !slices.Equal(addresses, want) || len(dumps) != 4 {
		t.Errorf("found %q of %q, want %q", addresses, dumps, want)
	}
}
