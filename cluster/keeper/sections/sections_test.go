package sections_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestSectionsOverInvokes(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 1)
		put := api.SectionRequest{ID: []byte{0, 1}, Section: []byte("s"), Data: []byte("value")}
		var stored api.SectionPutAnswer
		f.Must(api.SectionPut, put, &stored)
		if stored.Version != 1 || stored.Index == 0 {
			t.Errorf("stored as %+v, want version 1", stored)
		}
		none := uint64(0)
		keepertest.WantCode(t, "only if there is none", f.Ask(api.SectionPut, api.SectionRequest{ID: put.ID, Section: put.Section, Version: &none}, nil), api.Conflict)
		var got api.SectionAnswer
		f.Must(api.SectionGet, api.SectionRequest{ID: put.ID, Section: put.Section}, &got)
		if string(got.Data) != "value" || got.Index == 0 || time.Since(time.Unix(got.Timestamp, 0)) > time.Minute {
			t.Errorf("read back %+v", got)
		}
		err := f.Ask(api.SectionGet, api.SectionRequest{ID: []byte("x"), Section: []byte("s")}, nil)
		keepertest.WantCode(t, "a section that is not there", err, api.KeyMissing)
		if err == nil || !strings.Contains(err.Error(), "no section") {
			t.Errorf("answered %v", err)
		}
		f.Must(api.SectionPut, []byte(`{"id":"","section":"","data":"eA=="}`), nil) // empty keys are keys
		if row := f.State().Section("", ""); row == nil || string(row.Data) != "x" {
			t.Errorf("the empty keys hold %+v", row)
		}
		keepertest.WantCode(t, "bad base64", f.Ask(api.SectionPut, []byte(`{"id":"%","section":""}`), nil), api.BadRequest)
		keepertest.WantCode(t, "an unknown consistency", func() error {
			_, err := f.Operator.Call(keepertest.Within(t), api.SectionGet, wire.Meta{{Key: api.MetaConsistency, Value: "eventual"}}, []byte(`{"id":"","section":""}`))
			return err
		}(), api.BadRequest)
		for _, level := range []string{"linearizable", "leader", "stale"} {
			resp, err := f.Operator.Call(keepertest.Within(t), api.SectionGet, wire.Meta{{Key: api.MetaConsistency, Value: level}}, []byte(`{"id":"","section":""}`))
			if err != nil || resp.Meta.Get(api.MetaServedBy) != "k1" || resp.Meta.Get(api.MetaIndex) == "" || resp.Meta.Get(api.MetaTerm) == "" {
				t.Errorf("%s: %+v, %v", level, resp, err)
			}
		}
	})
}

// plain sends one op-0 request over a connection of its own, as a client that
// knows nothing of redirects.
func plain(t *testing.T, address, cmd string, payload []byte) wire.AgentResponse {
	t.Helper()
	conn, err := simnet.Dial(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(keepertest.Patience)); err != nil {
		t.Fatal(err)
	}
	request := wire.AgentRequest{Cmd: []byte(cmd), Payload: payload}
	frame, err := wire.AppendFrame(nil, wire.OpAgent, wire.RandomMask(), request.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write(frame); err != nil {
		t.Fatal(err)
	}
	_, body, err := wire.ReadFrame(conn, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := wire.DecodeAgentResponse(body)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

// TestSectionsOfPlainClients asks every keeper of three: a follower passes on.
func TestSectionsOfPlainClients(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 3)
		for _, m := range f.Members {
			keepertest.Eventually(t, m.Name+" knows the leader", func() bool { return m.Node.Leader().ID != "" })
		}
		plain := func(t *testing.T, address, cmd string, payload []byte) (answer wire.AgentResponse) {
			keepertest.Eventually(t, "somebody leads", func() bool {
				answer = plain(t, address, cmd, payload)
				return string(answer.Msg) != "no leader" && string(answer.Msg) != "outcome unknown"
			})
			return answer
		}
		for i, m := range f.Members {
			value := []byte(fmt.Sprint("value ", i))
			update := wire.UpdateRequest{ID: []byte("id"), Section: []byte(m.Name), Data: value}
			if got := plain(t, m.Address, wire.CmdUpdate, update.Append(nil)); got.Code != 0 || len(got.Msg) != 0 {
				t.Errorf("update at %s: %+v", m.Name, got)
			}
			for _, other := range f.Members {
				query := wire.QueryRequest{ID: []byte("id"), Section: []byte(m.Name)}
				got := plain(t, other.Address, wire.CmdQuery, query.Append(nil))
				found, err := wire.DecodeQueryResponse(got.Payload)
				if got.Code != 0 || err != nil || !bytes.Equal(found.Data, value) || found.Timestamp == 0 {
					t.Errorf("query at %s: %+v, %+v, %v", other.Name, got, found, err)
				}
			}
			query := wire.QueryRequest{ID: []byte("id"), Section: []byte("nothing")}
			if got := plain(t, m.Address, wire.CmdQuery, query.Append(nil)); got.Code != wire.AgentFailed || string(got.Msg) != wire.NotExisted {
				t.Errorf("query of nothing at %s: %+v", m.Name, got)
			}
		}
	})
}

func TestSectionSize(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 1)
		sections := f.Leader().Keeper.Sections()
		most := make([]byte, fsm.MaxSection-2)
		if err := sections.Update(keepertest.Within(t), []byte("a"), []byte("b"), most); err != nil {
			t.Error(err)
		}
		if _, data, found, err := sections.Query(keepertest.Within(t), []byte("a"), []byte("b")); err != nil || !found || len(data) != len(most) {
			t.Errorf("read %d bytes back, %v, %v", len(data), found, err)
		}
		keepertest.WantCode(t, "a byte more", sections.Update(keepertest.Within(t), []byte("a"), []byte("b"), append(most, 0)), api.TooLarge)
		update := wire.UpdateRequest{ID: []byte("a"), Section: []byte("c"), Data: most}
		if got := plain(t, f.Members[0].Address, wire.CmdUpdate, update.Append(nil)); got.Code != 0 {
			t.Errorf("over the wire: %d %s", got.Code, got.Msg)
		}
	})
}

func TestSectionForward(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 1)
		keeper := f.Members[0].Client(t, api.RoleKeeper)
		for _, test := range []struct {
			name    string
			command string
			body    string
			want    api.Code
		}{{"no command", "", "", api.BadRequest}, {"another command", "sniff", "", api.BadRequest}, {"a short update", "update", "\x01", api.BadRequest}, {"a short query", "query", "\x09\x00\x00\x00a", api.BadRequest}} {
			_, err := keeper.Call(keepertest.Within(t), api.SectionForward, wire.Meta{{Key: api.MetaCommand, Value: test.command}}, []byte(test.body))
			keepertest.WantCode(t, test.name, err, test.want)
		}
		_, err := f.Operator.Call(keepertest.Within(t), api.SectionForward, wire.Meta{{Key: api.MetaCommand, Value: "query"}}, nil)
		keepertest.WantCode(t, "not from a keeper", err, api.Forbidden)
	})
}
