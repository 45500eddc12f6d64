package rolestate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// Move changes the server's address in the memory of a stopped agent, and forgets nothing. The memory must be that of to, or of one of former.
func Move(dir, to string, former []string) (err error) {
	lock, err := durable.Lock(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	var m Memory
	file := statefile.Role.In(dir)
	switch found, err := file.Read(&m); {
	case err != nil || !found || m.Address == to:
		return err
	case !slices.Contains(former, m.Address):
		return fmt.Errorf("%w: %s is of %s, not %s", ErrForeign, dir, m.Address, strings.Join(former, " or "))
	}
	for _, list := range []*string{&m.Primary, &m.ReplicaSet, &m.Abandoned} {
		addresses := strings.Split(*list, ",")
		if i := slices.Index(addresses, m.Address); i >= 0 {
			addresses[i] = to
		}
		*list = strings.Join(addresses, ",")
	}
	peers := api.SplitPeers(m.Peers)
	for i := range peers {
		if peers[i].Address == m.Address {
			peers[i].Address = to
		}
	}
	m.Address, m.Peers = to, api.JoinPeers(peers)
	return file.Write(m)
}
