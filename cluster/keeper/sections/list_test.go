package sections_test

import (
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// TestUnreadListsTakeNoMemory: a client asks for 100 pages of 4 MiB and reads none. When it
// does at last, their time is over and they are cut short.
func TestUnreadListsTakeNoMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("asks for 100 lists of 4 MiB: runs without -short")
	}
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 1)
		for i := range 14 {
			f.Must(api.SectionPut, api.SectionRequest{ID: fmt.Append(nil, i), Section: []byte("s"), Data: make([]byte, 300<<10)}, nil)
		}
		conn, err := simnet.Dial(t.Context(), f.Members[0].Address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		send := func(id uint64, name string, request any) {
			t.Helper()
			m := wire.Message{Kind: wire.KindRequest, ID: id, Name: name, Meta: wire.Meta{{Key: api.MetaDeadline, Value: "1000"}}}
			payload, err := []byte(nil), error(nil)
			if m.Body, err = json.Marshal(request); err == nil {
				payload, err = wire.AppendMessage(nil, &m)
			}
			if err == nil {
				err = wire.WriteFrame(conn, wire.OpInvoke, wire.RandomMask(), payload, nil)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		send(1, "Hello", api.HelloRequest{Version: api.ProtocolVersion, Role: api.RoleOperator, ID: "asks and does not read"})
		if _, _, err := wire.ReadFrame(conn, nil); err != nil {
			t.Fatal(err)
		}
		heap := func() int {
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			return int(m.HeapAlloc)
		}
		runtime.GC()
		before := heap()
		for id := range uint64(100) {
			send(2+id, api.SectionList, api.SectionListRequest{Data: true})
		}
		most := 0
		// Others are served meanwhile. The rounds take 1.5 s, so the client reads only after the lists' deadline of 1 s.
		for i := range uint64(100) {
			<-time.After(15 * time.Millisecond)
			send(1000+i, wire.Ping, struct{}{}) // or the keeper takes it for dead
			f.Must(api.SectionGet, api.SectionRequest{ID: []byte("0"), Section: []byte("s")}, nil)
			most = max(most, heap())
		}
		t.Logf("%d MiB more are in use", (most-before)>>20)
		if most-before > 100<<20 {
			t.Error("the pages are in memory")
		}
		if err := conn.SetReadDeadline(time.Now().Add(30 * time.Second)); err != nil {
			t.Fatal(err)
		}
		cut := 0
		for ended := 0; ended < 100; {
			_, payload, err := wire.ReadFrame(conn, nil)
			if err != nil {
				t.Fatal(err)
			}
			m, err := wire.DecodeMessage(payload)
			if err != nil {
				t.Fatal(err)
			}
			if m.ID >= 2 && m.ID < 102 && !m.More { // the others are pings
				ended++
			}
			if m.Code == api.Deadline {
				cut++
			}
		}
		if cut < 50 {
			t.Errorf("%d of 100 were cut short", cut)
		}
	})
}

// TestSectionList reads lists to their end, at every keeper, in pages bounded by number
// and by size.
func TestSectionList(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := keepertest.Start(t, 3)
		var want []string
		for i := range 25 {
			id := fmt.Sprintf("host-%02d", i)
			want = append(want, id)
			f.Must(api.SectionPut, api.SectionRequest{ID: []byte(id), Section: []byte("s"), Data: make([]byte, 300<<10)}, nil)
		}
		f.Must(api.SectionPut, api.SectionRequest{ID: []byte("other"), Section: []byte("")}, nil)
		written := f.State().Index()
		for _, m := range f.Members {
			keepertest.Eventually(t, m.Name+" has the writes", func() bool { return m.Node.State().Index() >= written })
		}
		list := func(page api.SectionListRequest, meta wire.Meta, ask func(wire.Meta, []byte) (*wire.Response, error)) (ids []string, pages int) {
			for {
				body, err := json.Marshal(page)
				if err != nil {
					t.Fatal(err)
				}
				resp, err := ask(meta, body)
				if err != nil {
					t.Fatal(err)
				}
				if resp.Meta.Get(api.MetaIndex) == "" || resp.Meta.Get(api.MetaServedBy) == "" {
					t.Errorf("the answer says %v", resp.Meta)
				}
				var answer api.SectionListAnswer
				if err := json.Unmarshal(resp.Data, &answer); err != nil {
					t.Fatal(err)
				}
				pages++
				for _, s := range answer.Sections {
					ids = append(ids, string(s.ID))
					if page.Data != (len(s.Data) > 0) || s.Size != 300<<10 || s.Version != 1 || s.Index == 0 || s.Timestamp == 0 {
						t.Errorf("%s: %d of %d bytes, version %d, index %d", s.ID, len(s.Data), s.Size, s.Version, s.Index)
					}
				}
				if page.Cursor = answer.Next; page.Cursor == "" {
					return ids, pages
				}
			}
		}
		leader := func(meta wire.Meta, body []byte) (*wire.Response, error) {
			return f.Operator.Call(keepertest.Within(t), api.SectionList, meta, body)
		}
		prefix := []byte("host-")
		for _, test := range []struct {
			page  api.SectionListRequest
			pages int
		}{
			{api.SectionListRequest{Prefix: prefix}, 1},
			{api.SectionListRequest{Prefix: prefix, Page: api.Page{Limit: 10}}, 3},
			{api.SectionListRequest{Prefix: prefix, Data: true}, 2}, // 13 of 300 KiB in 4 MiB
		} {
			if got, pages := list(test.page, nil, leader); !slices.Equal(got, want) || pages != test.pages {
				t.Errorf("%+v: %q in %d pages", test.page, got, pages)
			}
		}
		stale := wire.Meta{{Key: api.MetaConsistency, Value: "stale"}, {Key: api.MetaMaxAge, Value: "60000"}}
		for _, m := range f.Members {
			got, _ := list(api.SectionListRequest{Prefix: prefix}, stale, func(meta wire.Meta, body []byte) (*wire.Response, error) {
				resp, err := f.Operator.CallAt(keepertest.Within(t), m.Address, api.SectionList, meta, body)
				if err == nil && (resp.Meta.Get(api.MetaServedBy) != m.Name || resp.Meta.Get(api.MetaAge) == "") {
					t.Errorf("%s answers %v", m.Name, resp.Meta)
				}
				return resp, err
			})
			if !slices.Equal(got, want) {
				t.Errorf("%s has %q", m.Name, got)
			}
			for age, code := range map[string]api.Code{"0": api.BadRequest, "soon": api.BadRequest} {
				_, err := f.Operator.CallAt(keepertest.Within(t), m.Address, api.SectionList, stale[:1].With(api.MetaMaxAge, age), []byte("{}"))
				keepertest.WantCode(t, "an age of "+age, err, code)
			}
		}
		for _, cursor := range []string{"x", "%.", ".%", strings.Repeat("x", 9) + ".", "YQ.YQ="} {
			keepertest.WantCode(t, "the cursor "+cursor, f.Ask(api.SectionList, api.SectionListRequest{Page: api.Page{Cursor: cursor}}, nil), api.BadRequest)
		}
	})
}
