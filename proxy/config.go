package proxy

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/wire"
)

// Link calls the keepers' leader. A transport.Client implements it.
type Link interface {
	Call(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error)
}

// Config configures a Proxy. Zero durations mean the defaults.
type Config struct {
	ID      string // its name among the proxies of the cluster
	Cluster string // config_name of the configuration that it runs
	Address string // where clients reach its MySQL port, host:port
	DataDir string // holds the configuration and the host groups' state; not shared
	Version string
	Dev     bool // literal passwords are accepted in configurations
	Logger  hclog.Logger

	// Locked means that the caller holds the lock of DataDir.
	Locked bool
	// Successor means that another process of this proxy serves, and owns DataDir until TakeOver. It needs Locked.
	Successor bool

	// ReadSecretFile and Getenv resolve password references; nil: the operating
	// system's.
	ReadSecretFile func(path string) ([]byte, error)
	Getenv         func(name string) (string, bool)
	// StoreSecret replaces the copy of a secret that the keepers carry; nil: the proxy refuses a rotation.
	StoreSecret func(name, value string) error

	CallTimeout   time.Duration // of one request to the keepers; 3 s
	RetryRefused  time.Duration // the longest pause before a refused configuration is tried again; 1 min
	RehearseEvery time.Duration // pause between rehearsals, which try what only a failover needs; 5 s

	// Behind is the host:port of a load balancer or Service in front of the proxy, if any.
	Behind string
	// Addresses takes the orders about service addresses, or nil if they stay, and returns the latest reports. It must not wait.
	Addresses func([]api.AddressOrder) []api.AddressReport

	// ReaderPort returns the number of the open reader port, or why it could not be opened. It must not wait, and may be nil.
	ReaderPort func() (int, error)
	// Accounts returns those of the proxy's certificate: see api.Identity. It may be nil.
	Accounts func() string
}

// validID also ensures that a name is safe as a file name.
var validID = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// Validate refuses a configuration that cannot work.
func (c Config) Validate() error {
	switch {
	case !validID.MatchString(c.ID):
		return fmt.Errorf("proxy config: the name %q: want 1 to 64 of A-Z a-z 0-9 . _ -, a letter or digit first", c.ID)
	case !validID.MatchString(c.Cluster):
		return fmt.Errorf("proxy config: the cluster %q: want 1 to 64 of A-Z a-z 0-9 . _ -, a letter or digit first", c.Cluster)
	case c.Address == "":
		return fmt.Errorf("proxy config: no address for clients")
	case c.DataDir == "":
		return fmt.Errorf("proxy config: no data directory: without one a start without keepers could not serve reads")
	case c.CallTimeout < 0 || c.RetryRefused < 0:
		return fmt.Errorf("proxy config: the call timeout %s or the retry of a refused configuration %s is negative", c.CallTimeout, c.RetryRefused)
	}
	if err := drill.ValidateEvery(c.RehearseEvery); err != nil {
		return fmt.Errorf("proxy config: %w", err)
	}
	return nil
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.ReadSecretFile == nil {
		c.ReadSecretFile = os.ReadFile
	}
	if c.Getenv == nil {
		c.Getenv = os.LookupEnv
	}
	if c.CallTimeout == 0 {
		c.CallTimeout = 3 * time.Second
	}
	if c.RetryRefused == 0 {
		c.RetryRefused = time.Minute
	}
	if c.RehearseEvery == 0 {
		c.RehearseEvery = drill.DefaultEvery
	}
	return c
}
