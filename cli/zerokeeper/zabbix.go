package main

import (
	"fmt"
	"os"
	"time"

	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cluster/keeper/monitor"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// monitoring holds the flags for Zabbix, the history and remote write.
type monitoring struct {
	monitor.Config
	historySize, maxFrame settings.Size
	trends                bool
}

func (m *monitoring) flags() []settings.Flag {
	m.History.MaxAge, m.historySize, m.maxFrame = history.DefaultMaxAge, history.DefaultMaxBytes, zabbix.DefaultMaxSize
	m.trends = true
	port, remote := &m.Exchange.Port, &m.RemoteWrite
	return []settings.Flag{
		{Name: "zabbix-listen", Value: &port.Address, Arg: "host:port", Usage: "address for Zabbix proxies, agents and senders only; the control port serves them too"},
		{Name: "zabbix-tls-cert-file", Value: &port.CertFile, Arg: "path", Usage: "RSA certificate for --zabbix-listen and for polling passive proxies"},
		{Name: "zabbix-tls-key-file", Value: &port.KeyFile, Arg: "path", Usage: "private key of --zabbix-tls-cert-file"},
		{Name: "zabbix-tls-ca-file", Value: &port.CAFile, Arg: "path", Usage: "CA that signs the certificates of Zabbix programs"},
		{Name: "zabbix-max-frame", Value: &m.maxFrame, Arg: "size", Usage: "largest Zabbix message after decompression, from 1MiB to 1GiB; a proxy's larger batch of values is stored in parts"},
		{Name: "monitor-commands", Value: &m.Exchange.AllowCommands, Usage: "send remote commands and system.run items to the Zabbix proxies that permit them; the same on each keeper"},
		{Name: "monitor-secrets-dir", Value: &m.Exchange.SecretsDir, Arg: "dir", Usage: "directory with one file for each secret of a macro or task; the same files on each keeper"},
		{Name: "monitor-feed", Value: &m.Feed, Arg: "duration", Usage: "how often the leader stores zero's own metrics, such as load and lag, as Zabbix items; 0 for never; the same on each keeper"},
		{Name: "trends", Value: &m.trends, Usage: "keep 14 days of lag, load, connections, queries and disks for the charts, in up to 160MiB; the same on each keeper"},
		{Name: "history-max-age", Value: &m.History.MaxAge, Arg: "duration", Usage: "how long monitored values are kept; the same on each keeper"},
		{Name: "history-max-size", Value: &m.historySize, Arg: "size", Usage: "size of the history at which the oldest values are deleted; the same on each keeper"},
		{Name: "remote-write-url", Value: &remote.URL, Arg: "url", Usage: "Prometheus remote write endpoint to which the leader forwards monitored values; the same on each keeper"},
		{Name: "remote-write-user", Value: &remote.User, Arg: "name", Usage: "user for basic authentication at --remote-write-url"},
		{Name: "remote-write-secret-file", Value: &remote.SecretFile, Arg: "path", Usage: "file with the password of --remote-write-user; without a user, a bearer token"},
		{Name: "remote-write-ca-file", Value: &remote.CAFile, Arg: "path", Usage: "CA that signs the certificate of --remote-write-url (default: the system's CAs)"},
		{Name: "remote-write-tenant", Value: &remote.Tenant, Arg: "name", Usage: "value of the X-Scope-OrgID header, for Mimir"},
	}
}

func (m *monitoring) validate() error {
	switch {
	case m.Feed != 0 && m.Feed < time.Second:
		return fmt.Errorf("--monitor-feed %v: want at least 1s, or 0", m.Feed)
	case m.History.MaxAge < time.Minute:
		return fmt.Errorf("--history-max-age %v: want at least 1m", m.History.MaxAge)
	case m.historySize < history.MinBytes:
		return fmt.Errorf("--history-max-size: want at least %dMiB", history.MinBytes>>20)
	}
	if dir := m.Exchange.SecretsDir; dir != "" {
		if _, err := os.ReadDir(dir); err != nil {
			return fmt.Errorf("--monitor-secrets-dir: %w", err)
		}
	}
	m.Exchange.MaxFrame = int(m.maxFrame)
	if err := m.Exchange.Validate(); err != nil {
		return err
	}
	return m.RemoteWrite.Validate()
}

// config places the history in the data directory. The history stops growing well before Raft's disk counts as low.
func (m *monitoring) config(data string, reserve settings.Size) monitor.Config {
	cfg := m.Config
	cfg.History.Dir, cfg.History.MaxBytes, cfg.History.KeepFree = data, int64(m.historySize), 3*int64(reserve)+64<<20
	return cfg
}
