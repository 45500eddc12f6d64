package console

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// UnknownAge is the age of the state of a keeper that has heard no leader since its start.
const UnknownAge time.Duration = -1

// Source is the console's way to the keepers. zeroctl implements it with the code of its commands, so that both agree.
// It must be safe for concurrent use, except for Count.
type Source interface {
	// Read asks the leader. It tries again until ctx ends.
	Read(ctx context.Context, name string, in, out any) error
	// ReadStale asks the keeper at endpoint for what it last knew, and returns how long ago it heard a leader.
	ReadStale(ctx context.Context, endpoint, name string, in, out any) (age time.Duration, err error)
	// Watch streams changes until ctx ends.
	Watch(ctx context.Context, r api.WatchRequest, each func(api.WatchLine) error) error
	// RollCall asks the members and the configured keepers for their own status.
	RollCall(ctx context.Context, members []api.Member) Roll
	// Count returns the statements that the proxies have counted: in all, and since the previous call. The first call has no recent.
	Count(ctx context.Context) (total Digests, recent *Digests, err error)
	// Sessions lists the clients' sessions, idle ones last.
	Sessions(ctx context.Context) ([]Session, []Silent, error)
	// Refusals lists why the keepers would refuse an automatic failover of a group. The group has its Detail.
	Refusals(g *api.Group) []string
}

// Roll is the result of a roll call.
type Roll struct {
	Keepers []Keeper
	// Judge returns the findings of `zeroctl status`, the most severe first. It gets a view, or the reason why there is none.
	Judge func(view *api.ClusterViewAnswer, problem error) []api.Finding
}

// Keeper is a keeper as it describes itself.
type Keeper struct {
	Name      string `json:"name"`
	Address   string `json:"address"`
	Version   string `json:"version"`
	Reachable bool   `json:"reachable"`
	Ready     bool   `json:"ready"`
	State     string `json:"state,omitempty"` // leader, follower or candidate
	Term      uint64 `json:"term,omitempty"`
	Applied   uint64 `json:"applied,omitempty"`
	Error     string `json:"error,omitempty"`
}

// Digests are statements, summed over the proxies that answered.
type Digests struct {
	List    []api.QueryDigest
	Proxies int // that are counted
	Silent  []Silent
}

// Silent is a proxy whose part of an answer is missing.
type Silent struct {
	Proxy string `json:"proxy"`
	Error string `json:"error"`
}

// Session is a client's session with its proxy.
type Session struct {
	Cluster string `json:"cluster"`
	Proxy   string `json:"proxy"`
	api.ClientSession
}

// Writer sends one change to the keepers in a person's name.
type Writer func(ctx context.Context, name string, in, out any) error

// Storage reads a host group's archive in the backup storage.
type Storage func(ctx context.Context, group string) (Archive, error)

// Archive is what the backup storage holds of a host group.
type Archive struct {
	Backups  []Backup `json:"backups"`     // oldest first
	Stored   int64    `json:"storedBytes"` // of the full backups and the binary logs
	Problems []string `json:"problems"`
	Drill    *Drill   `json:"lastDrill,omitempty"`
}

// Backup is a full backup. A restore from it reaches every moment between From and To.
type Backup struct {
	ID     string    `json:"id"`
	Server string    `json:"server"`
	Stored int64     `json:"storedBytes"`
	From   time.Time `json:"from"`
	To     time.Time `json:"to,omitzero"` // zero: no time can be proved
	Lost   bool      `json:"lost"`        // it is not known to be on the surviving branch
}

// Drill is a scheduled trial restore.
type Drill struct {
	Server string    `json:"server"`
	Ended  time.Time `json:"ended"`
	Error  string    `json:"error,omitempty"`
	Point  time.Time `json:"point,omitzero"` // that it restored
}
