package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

func TestStateReplay(t *testing.T) {
	s := State{cfg: Config{MaxBytes: 1000}, db: "shop"}
	for _, e := range []sqltext.Effect{
		{Kind: sqltext.EffSet, Key: "@a", Text: "SET @a=1"},
		{Kind: sqltext.EffSet, Key: "sql_mode", Text: "SET SESSION sql_mode=''"},
		{Kind: sqltext.EffSet, Key: "@a", Text: "SET @a=2"},
		{Kind: sqltext.EffOneShot, Key: "access", Text: "SET TRANSACTION READ ONLY"},
		{Kind: sqltext.EffPrepare, Key: "p", Text: "PREPARE p FROM 'x'"},
		{Kind: sqltext.EffPrepare, Key: "q", Text: "PREPARE q FROM 'x'"},
		{Kind: sqltext.EffDeallocate, Key: "p", Text: ""},
		{Kind: sqltext.EffLastInsertID, Key: "", Text: "77"},
		{Kind: sqltext.EffUse, Key: "other", Text: ""},
	} {
		s.apply(e)
	}
	want := []string{"SET SESSION sql_mode=''", "SET @a=2", "USE `shop`", "PREPARE q FROM 'x'", "USE `other`",
		"SET last_insert_id=77", "SET TRANSACTION READ ONLY"}
	if got := s.replay(); !slices.Equal(got, want) {
		t.Errorf("replay\n got %q\nwant %q", got, want)
	}
	if s.db != "other" || s.PinReason() != "" {
		t.Errorf("database %q, unmovable %q", s.db, s.PinReason())
	}
	s.apply(sqltext.Effect{Kind: sqltext.EffDropDatabase, Key: "other", Text: ""})
	s.Reset()
	if s.db != "" || len(s.replay()) != 0 || s.bytes != 0 || s.cfg.MaxBytes != 1000 {
		t.Errorf("after reset: %+v", s)
	}
}

func TestStateReasons(t *testing.T) {
	tests := []struct {
		name string
		do   []sqltext.Effect
		want string // part of the reason; "" for none
	}{
		{"nothing", nil, ""},
		{"temporary table", []sqltext.Effect{{Kind: sqltext.EffTempTable, Key: ".t", Text: ""}}, "temporary"},
		{"temporary table dropped by its full name", []sqltext.Effect{{Kind: sqltext.EffTempTable, Key: ".t", Text: ""}, {Kind: sqltext.EffDropTable, Key: "shop.t", Text: ""}}, ""},
		{"another table dropped", []sqltext.Effect{{Kind: sqltext.EffTempTable, Key: ".t", Text: ""}, {Kind: sqltext.EffDropTable, Key: "other.t", Text: ""}}, "temporary"},
		{"lock taken twice", []sqltext.Effect{{Kind: sqltext.EffUserLock, Key: "l", Text: ""}, {Kind: sqltext.EffUserLock, Key: "l", Text: ""}, {Kind: sqltext.EffUserUnlock, Key: "l", Text: ""}}, "GET_LOCK"},
		{"lock released", []sqltext.Effect{{Kind: sqltext.EffUserLock, Key: "l", Text: ""}, {Kind: sqltext.EffUserUnlock, Key: "l", Text: ""}}, ""},
		{"a lock that is not held is released", []sqltext.Effect{{Kind: sqltext.EffUserUnlock, Key: "l", Text: ""}}, ""},
		{"all released", []sqltext.Effect{{Kind: sqltext.EffUserLock, Key: "", Text: ""}, {Kind: sqltext.EffUserUnlockAll, Key: "", Text: ""}}, ""},
		{"tables locked", []sqltext.Effect{{Kind: sqltext.EffTableLocks, Key: "", Text: ""}}, "locked tables"},
		{"read lock", []sqltext.Effect{{Kind: sqltext.EffGlobalLock, Key: "", Text: ""}}, "locked tables"},
		{"unlocked", []sqltext.Effect{{Kind: sqltext.EffTableLocks, Key: "", Text: ""}, {Kind: sqltext.EffGlobalLock, Key: "", Text: ""}, {Kind: sqltext.EffTableUnlock, Key: "", Text: ""}}, ""},
		{"pinned", []sqltext.Effect{{Kind: sqltext.EffPin, Key: "", Text: "why not"}}, "why not"},
		{"too much", []sqltext.Effect{{Kind: sqltext.EffSet, Key: "k", Text: strings.Repeat("x", 2000)}}, "more session state"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := State{cfg: Config{MaxBytes: 1000}, db: "shop"}
			for _, e := range tt.do {
				s.apply(e)
			}
			got := s.PinReason()
			if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("unmovable: %q, want %q", got, tt.want)
			}
		})
	}
}

func TestLiteral(t *testing.T) {
	tests := []struct {
		name string
		kind byte
		row  []string // value, hex, charset, collation; no value is NULL
		want string   // "" for an error
	}{
		{"null", packet.TypeLongLong, nil, "NULL"},
		{"integer", packet.TypeLongLong, []string{"-5", "", "binary", "binary"}, "-5"},
		{"decimal", packet.TypeNewDecimal, []string{"1.50", "", "binary", "binary"}, "1.50"},
		{"double", packet.TypeDouble, []string{"0.1", "", "binary", "binary"}, "0.1e0"},
		{"double with an exponent", packet.TypeDouble, []string{"1e300", "", "binary", "binary"}, "1e300"},
		{"string", 0xfd, []string{"x", "78", "utf8mb4", "utf8mb4_bin"}, "_utf8mb4 X'78' COLLATE utf8mb4_bin"},
		{"bytes", 0xfb, []string{"x", "78", "binary", "binary"}, "X'78'"},
		{"a number that is none", packet.TypeLongLong, []string{"1; DROP TABLE t", "", "binary", "binary"}, ""},
		{"a character set that is none", 0xfd, []string{"x", "78", "x'; DROP", "y"}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			row := make([][]byte, 4)
			for i, v := range tt.row {
				row[i] = []byte(v)
			}
			got, err := Literal(tt.kind, row)
			if got != tt.want || (err != nil) != (tt.want == "") {
				t.Errorf("got %q, %v, want %q", got, err, tt.want)
			}
		})
	}
}
