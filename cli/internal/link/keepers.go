package link

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// keepersFile holds a daemon's KnownKeepers, in the trust directory.
const keepersFile = "keepers.json"

// KnownKeepers are the keepers' addresses that a program has learnt. Only a program with a certificate uses them, because
// only that program can tell that a keeper of its own fleet still answers there.
type KnownKeepers struct {
	Fleet      string   `json:"fleet"`
	Configured []string `json:"configured"` // --keepers at that time; an operator who changes it overrides Members
	Members    []string `json:"members"`
	Former     []string `json:"former,omitempty"` // those of Configured that once were members
}

// KeepersFile returns where a daemon stores its KnownKeepers.
func KeepersFile(dataDir string) string { return filepath.Join(TrustDir(dataDir), keepersFile) }

// ReadKeepers reads what Write stored. An absent file gives no addresses.
func ReadKeepers(path string) (k KnownKeepers, err error) {
	data, err := durable.Read(path)
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return KnownKeepers{}, err
	}
	return k, nil
}

// Write replaces the file.
func (k KnownKeepers) Write(path string) error {
	data, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return durable.Write(path, data, 0o600)
}

// For returns the members if they were learnt in that fleet and with that --keepers.
func (k KnownKeepers) For(fleet string, configured []string) []string {
	if k.Fleet != fleet || !slices.Equal(k.Configured, configured) {
		return nil
	}
	return k.Members
}

// Learn returns what is known once the leader has listed the members.
func (k KnownKeepers) Learn(fleet string, configured, members []string) KnownKeepers {
	next := KnownKeepers{Fleet: fleet, Configured: configured, Members: members}
	for _, address := range configured {
		if k.Fleet == fleet && !slices.Contains(members, address) && (slices.Contains(k.Members, address) || slices.Contains(k.Former, address)) {
			next.Former = append(next.Former, address)
		}
	}
	return next
}

// readKeepers loads the addresses of the last run.
func (m *member) readKeepers() {
	if m.dir == "" {
		return
	}
	known, err := ReadKeepers(filepath.Join(m.dir, keepersFile))
	if err != nil {
		m.warn("cannot read the keepers' remembered addresses, and learns them again from --keepers", err)
	}
	m.keepers.Store(&known)
}

// members returns the addresses that a client tries besides c.Keepers.
func (n Network) members(c Caller) []string {
	if n.member == nil {
		return nil
	}
	own, enrolled := n.Trust.Identity()
	if known := n.member.keepers.Load(); enrolled && known != nil {
		return known.For(own.Fleet, c.Keepers)
	}
	return nil
}

// followKeepers learns each change of the keepers' addresses until ctx ends.
func (n Network) followKeepers(ctx context.Context, c Caller, leader rpc.Sender, store bool) {
	m, stored := n.member, n.members(c)
	for ctx.Err() == nil {
		var answer api.AddressList
		asking, cancel := context.WithTimeout(ctx, syncTimeout)
		err := rpc.Call(asking, leader, api.KeeperAddresses, nil, api.AddressList{Keepers: n.members(c)}, &answer)
		cancel()
		if code, _ := api.CodeOf(err); code == api.UnknownRequest { // an older keeper leads
			wait.Sleep(ctx, time.Minute)
		}
		own, enrolled := n.Trust.Identity()
		if err != nil || !enrolled { // followRoster reports the failures of this link
			wait.Sleep(ctx, syncRetry)
			continue
		}
		known := cmp.Or(m.keepers.Load(), new(KnownKeepers)).Learn(own.Fleet, c.Keepers, answer.Keepers)
		m.keepers.Store(&known)
		if !store || m.dir == "" || slices.Equal(stored, known.Members) {
			continue
		}
		if err := known.Write(filepath.Join(m.dir, keepersFile)); err != nil {
			m.warn("cannot store the keepers' addresses, so the next start may know only those of --keepers", err)
		} else {
			stored = known.Members
		}
	}
}
