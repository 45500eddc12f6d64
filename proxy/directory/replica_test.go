package directory

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func site(id, host, target string) *api.Transfer {
	return &api.Transfer{TransferSpec: api.TransferSpec{ID: id, Kind: api.TransferHTTP, ListenAddr: host}, TargetClientID: target}
}

func transfers(full bool, rows ...*api.Transfer) *api.DirectoryUpdate {
	u := &api.DirectoryUpdate{Full: full, Transfers: map[string]*api.Transfer{"never seen": nil}}
	for _, row := range rows {
		u.Transfers[row.ID] = row
	}
	return u
}

// A reload must not look like a change, because a changed row cuts its streams.
func TestFullUpdateReportsOnlyDifferences(t *testing.T) {
	r := newReplica()
	kept, gone := site("kept", "a", "x"), site("gone", "b", "y")
	r.Apply(transfers(true, kept, gone))
	var seen []Change[api.Transfer]
	cancel := r.Subscribe(func(u Update) {
		seen = append(seen, u.Transfers...)
		if r.Transfer("gone") != nil {
			t.Error("the subscriber was called before the change")
		}
	})
	r.Apply(transfers(true, new(*kept)))
	if r.Transfer("kept") != kept {
		t.Error("an unchanged row has a new pointer")
	}
	cancel()
	r.Apply(transfers(true))
	if !slices.Equal(seen, []Change[api.Transfer]{{Old: gone}}) || len(r.transfers)+len(r.byClient)+len(r.byHost) != 0 {
		t.Errorf("changes %v; left over: %v %v %v", seen, r.transfers, r.byClient, r.byHost)
	}
}

func TestHostsSwapInOneUpdate(t *testing.T) {
	r := newReplica()
	r.Apply(transfers(true, site("1", "a", "x"), site("2", "b", "x")))
	one, two := site("1", "b", "x"), site("2", "a", "y")
	r.Apply(transfers(false, one, two))
	if r.TransferByHost("http", "B.") != one || r.TransferByHost("http", "a") != two || !slices.Equal(r.TransfersOf("x"), []*api.Transfer{one}) {
		t.Errorf("by host %v, by client %v", r.byHost, r.byClient)
	}
}

func TestTheExactNameWinsAndThenTheLongestWildcard(t *testing.T) {
	r := newReplica()
	all, apps, exact := site("1", "*.test", "x"), site("2", "*.apps.test", "x"), site("3", "wiki.apps.test", "x")
	r.Apply(transfers(true, all, apps, exact))
	for host, want := range map[string]*api.Transfer{
		"wiki.apps.test": exact, "A.Apps.Test.": apps, "a.wiki.apps.test": apps, "apps.test": all, "myapps.test": all,
		"test": nil, ".test": nil, "a..test": nil, "a.test.org": nil, "": nil, strings.Repeat("a.", 200) + "test": nil,
	} {
		if got := r.TransferByHost("http", host); got != want || r.TransferByHost("tls", host) != nil {
			t.Errorf("%q gives %+v", host, got)
		}
	}
}
