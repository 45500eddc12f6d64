package link

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// closedSuffix names the file beside the trust directory that says that the fleet requires mTLS. It outlasts the loss of that directory.
const closedSuffix = ".closed"

// markClosed keeps that file in step with the roster until ctx ends. With an own PKI it holds the whole roster,
// because such a daemon serves its peers before any keeper has answered.
func (n Network) markClosed(ctx context.Context) {
	m := n.member
	if m.dir == "" {
		return
	}
	_ = n.await(ctx, func() (bool, error) { // it ends with ctx
		if err := n.storeClosed(m.dir + closedSuffix); err != nil {
			m.warn("cannot record whether the fleet requires mTLS", err)
		}
		return false, nil
	})
}

func (n Network) storeClosed(path string) error {
	roster := n.Trust.Roster()
	switch {
	case roster.Version == 0:
		return nil
	case roster.Mode != api.TrustClosed:
		return removeIfThere(path)
	case !n.Trust.External():
		roster = api.Roster{Fleet: roster.Fleet, Mode: roster.Mode}
	}
	text, err := json.Marshal(roster)
	if err != nil {
		return err
	}
	if stored, err := durable.Read(path); err == nil && bytes.Equal(stored, text) {
		return nil
	}
	return durable.Write(path, text, 0o600)
}

// stayClosed closes a daemon that has lost its roster, if its fleet required mTLS. It reports whether it did.
func (n Network) stayClosed() (bool, error) {
	m, held := n.member, n.Trust.Roster()
	if _, enrolled := n.Trust.Identity(); m.dir == "" || held.Version > 0 || enrolled && !n.Trust.External() {
		return false, nil
	}
	text, err := durable.Read(m.dir + closedSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("cannot tell whether the fleet requires mTLS: %w", err)
	}
	var roster api.Roster
	if json.Unmarshal(text, &roster) != nil || roster.Fleet != held.Fleet || !n.Trust.External() { // the file's presence says enough
		roster = api.Roster{Fleet: cmp.Or(held.Fleet, roster.Fleet, "unknown")}
	}
	roster.Mode = api.TrustClosed
	return true, n.Trust.SetRoster(roster)
}

func removeIfThere(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
