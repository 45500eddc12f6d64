package conf

import "slices"

// NewestEdition is the highest edition that this program knows. A document without the key has edition 0.
const NewestEdition = 4

// Default is a default that an edition changes.
type Default struct {
	Edition int `json:"edition"`
	// Key is a path of the [Schema]. It is empty for a behaviour without a key.
	Key string `json:"key,omitempty"`
	// Old and New are values as a document spells them, or a few words if there is no key.
	Old string `json:"old"`
	New string `json:"new"`
	// Consent is the word with which an operator allows the change, or empty if it needs none.
	Consent string `json:"consent,omitempty"`
	// Doc says in one sentence what New does.
	Doc string `json:"doc"`
}

// The values of Default.Consent.
const (
	admitAccounts = "admit-accounts"
	deleteData    = "delete-data"
)

// defaults is in the order of editions. The rows of a released edition never change.
var defaults = []Default{
	{1, "switch.auto_failover", "false", "true", "", "The keepers replace a dead primary without an operator."},
	{1, "switch.hung_after", "10s", "5s", "", "A primary that hangs for 5 s is killed and replaced."},
	{1, "switch.failsafe", "false", "true", "", "The primary stays writable while no keeper is reachable, for which every agent needs --listen."},
	{1, "switch.auto_clone", "false", "true", deleteData, "A clone replaces the data of a replica that cannot rejoin, once its errant transactions are saved."},
	{1, "switch.clone_alone", "false", "true", "", "A lossless primary without a replica can donate one, and writes wait during such a rebuild."},
	{1, "switch.verify_every", "0s", "7d", "", "The rows of all servers are compared every week and after a crash of MariaDB, for which each needs the account zero_verify."},
	{1, "stop_service.enabled", "false", "true", "", "A proxy that alone has lost a primary takes itself out of service, by the rules of stop_service."},
	{1, "basic.reads_without_lease", "forever", "30s", "", "A proxy without a lease and without keepers refuses reads after 30 s, because they may be stale."},
	{1, "basic.unpin_after_routines", "false", "true", "", "A session is pooled and split again after routines that have left nothing behind."},
	{2, "switch.failovers_per_hour", "0", "5", "", "Failover arms itself again once all servers are back and nothing was lost, for up to 5 failovers an hour."},
	{2, "", "planned work is critical", "planned work is a note", "", "The findings of a clean stop, a reboot, a switchover or a new server's clone are notes until a deadline, unless writes stop."},
	{2, "", "an old file warns", "an old file is refused", "", "Without a terminal, config push needs --yes or --expect to undo what a command such as user password has changed."},
	{2, "", "a clone needs room", "a clone makes room", deleteData, "A replica without room for a second copy deletes the old data that earlier clones have kept. If that is not enough, it deletes its own data, once it has left the semi-sync set and two other servers have all its writes."},
	{2, "", "binary logs go by age", "binary logs also go for space", deleteData, "When their volume is 80 % full, the oldest binary logs are purged that every server of the group and the archive have."},
	{3, "host_groups[].server_accounts", "false", "true", admitAccounts, "Every ordinary account of the servers logs in through the proxies, from the hosts that the servers allow it."},
	{3, "", "triggers and functions need SUPER", "applications create triggers and functions", "", "A host group whose servers all log rows gets log_bin_trust_function_creators=ON, unless its settings or their option files say otherwise."},
	{3, "", "a refused replay disconnects", "a refused replay is a deadlock", "", "A transaction whose replay gets another answer ends with error 1213, and its session goes on."},
	{4, "", "one port for clients", "a reader port", "", "Each proxy also listens on port 6034, where the same accounts get a read-only session on a replica."},
	{4, "", "port 3306 reaches the holder's server", "port 3306 reaches the proxy", "", "The virtual IP answers on port 3306 too. Clients that use it to reach a server directly are disconnected."},
	{4, "", "the virtual IP stays", "an unused virtual IP avoids the primary", "", "While no client is connected, the virtual IP moves from the primary's host to another."},
	{4, "", "a standby is compared", "a standby follows", "", "A standby keeps taking its source's settings and users' options, except where it has its own. A planned move refuses what a switchover refuses."},
	{4, "", "the probe's password checks any password", "a local proxy checks only its own accounts", "", "The servers confirm a password only to a proxy that serves that account."},
}

// Defaults returns what each edition changes, the oldest edition first.
func Defaults() []Default { return slices.Clone(defaults) }

// Consents returns the words with which an operator can allow a [Default].
func Consents() []string { return []string{admitAccounts, deleteData} }

// valueIn returns the value in an edition. Several editions may change one key.
func (d Default) valueIn(edition int) string {
	value := ""
	for _, row := range defaults {
		switch {
		case row != d && (d.Key == "" || row.Key != d.Key):
		case row.Edition <= edition:
			value = row.New
		case value == "":
			value = row.Old
		}
	}
	return value
}
