package containers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/trust"
)

// The names of such a fleet's cluster and host group.
const (
	Cluster   = "main"
	HostGroup = "db"
)

// The sets, and those of their files that zeroctl reads.
const (
	FleetSet         = "fleet"
	OperatorIdentity = "operator.pem"
	ProbePassword    = "probe.password"
	ServersCA        = "replication.ca"
	Flavor           = "flavor"

	AppSet   = "app"
	Username = "username"
	Password = "password"
	Database = "database"
)

// ErrRefused marks an error that a second run would repeat.
var ErrRefused = errors.New("no secret was changed")

// Files are the contents of a set, by name.
type Files map[string][]byte

// Store keeps the sets.
type Store interface {
	// Read returns fs.ErrNotExist only if the set is surely missing.
	Read(ctx context.Context, set string) (Files, error)
	// Create stores all files or none. It returns fs.ErrExist if the set exists.
	Create(ctx context.Context, set string, files Files) error
	// Volumes names the volumes that the fleet has used, as far as the store knows them.
	Volumes(ctx context.Context) ([]string, error)
	// Place names a set for people.
	Place(set string) string
}

// Choices are the parts of the sets that are not random.
type Choices struct {
	Flavor, Host, User, Database string
	Port                         uint16
	OnlyFleet                    bool // the application has a secret of its own
}

// Outcome says what became of a set.
type Outcome struct {
	Place   string `json:"place"`
	Created bool   `json:"created"`
}

// Ensure creates the missing sets. It refuses sets that are incomplete or contradict c, and a new CA for volumes that have another.
func Ensure(ctx context.Context, s Store, c Choices) (outcomes []Outcome, _ error) {
	fresh, err := c.generate()
	if err != nil {
		return nil, err
	}
	sets := []string{FleetSet, AppSet}
	if c.OnlyFleet {
		sets = sets[:1]
	}
	for _, set := range sets { // every refusal comes before the first change
		err := check(ctx, s, set, fresh[set])
		missing := errors.Is(err, fs.ErrNotExist)
		if missing {
			err = checkUnused(ctx, s, set)
		}
		if err != nil {
			return nil, err
		}
		outcomes = append(outcomes, Outcome{s.Place(set), missing})
	}
	for i, set := range sets {
		if !outcomes[i].Created {
			continue
		}
		if err = s.Create(ctx, set, fresh[set]); errors.Is(err, fs.ErrExist) { // another run was faster
			outcomes[i].Created, err = false, check(ctx, s, set, fresh[set])
		}
		if err != nil {
			return nil, fmt.Errorf("create %s: %w", s.Place(set), err)
		}
	}
	return outcomes, nil
}

// fixed are the files that must keep their values, each with the remedy for a difference.
var fixed = map[string]string{
	Flavor:   "neither flavour reads the other's data, so set the former value again, or install a second fleet",
	Username: "set the former value again, and add further users with `zeroctl user add`",
	Database: "set the former value again, and add further databases with SQL",
}

func check(ctx context.Context, s Store, set string, fresh Files) error {
	stored, err := s.Read(ctx, set)
	if err != nil {
		return fmt.Errorf("read %s: %w", s.Place(set), err)
	}
	for _, name := range slices.Sorted(maps.Keys(fresh)) {
		switch value := stored.Text(name); {
		case value == "":
			return fmt.Errorf("%w: %s lacks %q: restore that entry from your copy", ErrRefused, s.Place(set), name)
		case fixed[name] != "" && value != fresh.Text(name):
			return fmt.Errorf("%w: %s has the %s %q, which cannot change to %q: %s", ErrRefused, s.Place(set), name, value, fresh[name], fixed[name])
		}
	}
	return nil
}

func checkUnused(ctx context.Context, s Store, set string) error {
	volumes, err := s.Volumes(ctx)
	if err != nil || len(volumes) == 0 {
		return err
	}
	remedy := "A new CA and new passwords would not fit their data. Restore it from your copy"
	if set == AppSet {
		remedy = "A new password would not fit their data. Create it again with host, port, database, username and password, which `zeroctl user add USER` prints"
	}
	return fmt.Errorf("%w: %s is missing, but the volume claims %s exist. %s. To start again without the data, delete those claims",
		ErrRefused, s.Place(set), strings.Join(volumes, ", "), remedy)
}

// Text returns a file without the line break that an editor adds.
func (f Files) Text(name string) string { return strings.TrimRight(string(f[name]), "\r\n") }

func (c Choices) generate() (map[string]Files, error) {
	join, err := trust.InitStanding(Cluster)
	if err != nil {
		return nil, err
	}
	ca, err := dbserver.NewAuthority()
	if err != nil {
		return nil, err
	}
	return map[string]Files{
		FleetSet: {
			"zerokeeper.join": join.Keeper, "zeroproxy.join": join.Proxy, "zeroagent.join": join.Agent,
			OperatorIdentity: join.Operator, "viewer.pem": join.Viewer, ServersCA: []byte(ca), Flavor: []byte(c.Flavor),
			"agent.password": newPassword(), "replication.password": newPassword(), ProbePassword: newPassword(), "root.password": newPassword(),
		},
		AppSet: {"host": []byte(c.Host), "port": fmt.Append(nil, c.Port), Database: []byte(c.Database), Username: []byte(c.User), Password: newPassword()},
	}, nil
}

func newPassword() []byte { return []byte(accounts.NewPassword()) }
