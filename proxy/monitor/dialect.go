package monitor

import (
	"fmt"
	"regexp"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// The versions that a Reporter speaks. A 7.0 server configures only a proxy of its own version, and a 6.0 server refuses newer data.
const (
	version60 = "6.0"
	version70 = "7.0"
)

// How long a server may poll a passive proxy without sending a configuration.
const (
	firstConfigPatience = 30 * time.Second // the proxy has no saved items
	configPatience60    = 65 * time.Minute // by default a 6.0 server sends one each hour
	configPatience70    = 5 * time.Minute  // and a 7.0 server every 10 seconds
)

// maxRefusals is how many reports in a row a server may refuse without a reason. An older server does that with each report.
const maxRefusals = 10

var minorVersion = regexp.MustCompile(`^\d{1,2}\.\d{1,2}`)

// dialect is what a Reporter knows of its server's version.
type dialect struct {
	log hclog.Logger

	mu       sync.Mutex
	speaks   string
	revision uint64 // of the 7.0 configuration in use; 0 asks for a whole one
	foreign  string // the server's version, if the Reporter cannot speak it
	refusals int    // in a row, without a reason
	hasItems bool   // a configuration has arrived, in this run or an earlier one
	// The first and the last poll of a passive proxy since the last configuration.
	firstPoll, lastPoll time.Time
}

// current returns the version as messages carry it, and the revision.
func (d *dialect) current() (version string, revision uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.speaks + ".0", d.revision
}

func (d *dialect) version() string {
	version, _ := d.current()
	return version
}

// heard takes the version that a server has named or shown. It reports whether the Reporter now speaks another version.
func (d *dialect) heard(version string) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch minor := minorVersion.FindString(version); minor {
	case "":
	case version60, version70:
		if d.foreign, changed = "", minor != d.speaks; changed {
			d.speaks, d.revision = minor, 0
			d.log.Info("speaking the version of the Zabbix server", "version", minor)
		}
	default:
		d.foreign = minor
	}
	return changed
}

// configured records that the server has answered with a configuration, or has called the one in use current.
func (d *dialect) configured(revision uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.revision, d.foreign, d.hasItems, d.firstPoll, d.lastPoll = revision, "", true, time.Time{}, time.Time{}
}

// polled records a server's call for data. The wait for a configuration begins anew after an outage.
func (d *dialect) polled(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now.Sub(d.lastPoll) > pollPatience {
		d.firstPoll = now
	}
	d.lastPoll = now
}

// answered records the server's answer to a report.
func (d *dialect) answered(answer *zabbix.Message) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refusals++
	if answer.Response == zabbix.Success || answer.Info != "" || answer.Upload == zabbix.UploadDisabled {
		d.refusals = 0
	}
}

// mismatch returns an error, and the report for the leader, if the server does not serve the Reporter's version.
// A server names no version to a passive proxy. It only withholds the configuration.
func (d *dialect) mismatch() (api.MonitorUpstreamRequest, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	report, patience := api.MonitorUpstreamRequest{Speaks: d.speaks, Server: d.foreign}, firstConfigPatience
	if d.hasItems {
		patience = map[string]time.Duration{version60: configPatience60, version70: configPatience70}[d.speaks]
	}
	switch {
	case d.foreign != "":
		return report, fmt.Errorf("the server has version %s, and zeroproxy speaks %s and %s", d.foreign, version60, version70)
	case d.refusals >= maxRefusals:
		report.Refuses = true
		return report, fmt.Errorf("the server refuses reports without a reason, as a server older than %s does", d.speaks)
	case d.lastPoll.Sub(d.firstPoll) >= patience:
		return report, fmt.Errorf("the server has polled for %v and sent no configuration: check that its version is %s as --zabbix-version says, "+
			"and lower its ProxyConfigFrequency", patience, d.speaks)
	}
	return report, nil
}
