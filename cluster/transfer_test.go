package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestCloseTransfersLeadership(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, noElection)
		nodes := f.group(3)
		leader := f.leader(nodes...)
		f.close(leader)
		// Whoever leads now was told to, and did not have to find out.
		f.leader(others(nodes, leader)...)
		if !strings.Contains(f.log.String(), "handed leadership over") {
			t.Error("leadership was not transferred")
		}
	})
}

func TestTransferByName(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, noElection)
		nodes := f.group(3)
		leader := f.leader(nodes...)
		to := others(nodes, leader)[0]
		for _, who := range []string{to.cfg.Name, to.ID(), to.cfg.Advertise} {
			leader = f.leader(nodes...)
			if leader == to {
				if err := leader.TransferLeadership(t.Context(), ""); err != nil {
					t.Fatal(err)
				}
				leader = f.leader(others(nodes, to)...)
			}
			if err := leader.TransferLeadership(t.Context(), who); err != nil {
				t.Fatalf("transfer to %s: %v", who, err)
			}
			f.eventually("the named one leads", func() bool { return f.leader(nodes...) == to })
		}
		if err := to.TransferLeadership(t.Context(), "nobody"); !errors.Is(err, api.ErrKeyMissing) {
			t.Errorf("transfer to nobody: %v", err)
		}
		f.eventually("the former leader knows its successor", func() bool { return leader.Leader().ID == to.ID() })
		if err := leader.TransferLeadership(t.Context(), ""); !errors.Is(err, api.ErrNotLeader) {
			t.Errorf("transfer on a follower: %v", err)
		}
	})
}

// A transfer to a member that is down costs those who write a moment, and nothing more.
func TestTransferFails(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, 2*time.Second) // the transfer takes this long, and the write must outlast it
		nodes := f.group(3)
		leader := f.leader(nodes...)
		down := others(nodes, leader)[0]
		f.crash(down)
		f.mustPut("a", "1") // it lacks this
		moved, wrote := make(chan error, 1), make(chan error, 1)
		go func() { moved <- leader.TransferLeadership(t.Context(), down.ID()) }()
		f.eventually("the transfer begins", func() bool {
			leader.moving.mu.Lock()
			defer leader.moving.mu.Unlock()
			return leader.moving.over != nil
		})
		go func() {
			_, err := put(t.Context(), leader, "b", "2")
			wrote <- err
		}()
		if err := <-moved; err == nil || !strings.Contains(err.Error(), "still leads") {
			t.Errorf("transfer to one that is down: %v", err)
		}
		if err := <-wrote; err != nil {
			t.Errorf("a write during it: %v", err)
		}
	})
}

// The members change before a transfer of leadership or after it.
func TestMembersWaitForTransfer(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, noElection)
		nodes := f.group(3)
		leader := f.leader(nodes...)
		end, ok := leader.moving.begin()
		if !ok {
			t.Fatal("a transfer is under way")
		}
		member := others(nodes, leader)[0]
		server, _ := find(leader.configuration(), raft.ServerID(member.ID()))
		moved := member.joinRequest()
		moved.Address = "127.0.0.1:9"
		changes := map[string]func(context.Context) error{
			"a promotion":   func(ctx context.Context) error { return leader.makeVoter(ctx, server) },
			"a new address": func(ctx context.Context) error { return leader.configure(ctx, moved) },
		}
		for name, change := range changes {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			if err := change(ctx); !errors.Is(err, api.ErrBusy) {
				t.Errorf("%s during a transfer: %v", name, err)
			}
			cancel()
		}
		if now, _ := find(leader.configuration(), server.ID); now != server {
			t.Errorf("member %+v became %+v during a transfer", server, now)
		}
		end()
		if err := changes["a promotion"](t.Context()); err != nil {
			t.Errorf("after it: %v", err)
		}
	})
}
