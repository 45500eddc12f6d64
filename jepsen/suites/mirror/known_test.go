package mirror

import (
	"slices"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// difference is one that is known today: the check is answered otherwise through the proxy.
type difference struct {
	check   string
	clients []string // nil: all that answer the check
	why     string
	flavor  string // empty: both
	drawn   bool   // the direct answer varies by chance, so it may be equal
}

const (
	ownCompression    = "the proxy compresses towards the client, and the server's status tells of the connection behind it"
	ownIDs            = "the proxy tells a client an id of its own, and CONNECTION_ID() is the server's"
	anotherConnection = "a server that closes a connection between two statements, by wait_timeout or KILL, does not end the client's: the proxy opens another"
	closeAfterKill    = "the connection closes after the same error, and timing decides how the client notices that"
	ownRefusal        = "the proxy refuses a wrong password at once, while MySQL first asks for the password itself, and the connector reports that otherwise"
	laterChange       = "the proxy keeps a session after a refused change of user, as MariaDB does"
	ownPing           = "the proxy answers pings itself, so ROW_COUNT() survives those that the connector sends before each statement"
)

// knownDifferences can only shrink: the test fails when a listed difference is gone.
var knownDifferences = []difference{
	{check: "login.compressed", why: ownCompression},
	{check: "login.thread", why: ownIDs},
	{check: "counts.changed", clients: []string{"connector-python"}, why: ownPing},
	{check: "counts.changed-variable", clients: []string{"connector-python"}, why: ownPing},
	{check: "counts.inserted", clients: []string{"connector-python"}, why: ownPing},
	{check: "counts.identity", clients: []string{"connector-python"}, why: ownPing},
	{check: "refused.idle", why: anotherConnection},
	{check: "refused.kill", why: anotherConnection, flavor: testkit.FlavorMySQL},
	{check: "refused.kill", why: closeAfterKill, flavor: testkit.FlavorMariaDB, drawn: true},
	{check: "refused.login-password", why: ownRefusal, flavor: testkit.FlavorMySQL, clients: []string{"connector-j", "mariadb-node", "mysql2"}},
	// MySQL draws an authentication plugin for an unknown user, so as not to reveal that the account is missing.
	{check: "refused.login-user", why: ownRefusal, flavor: testkit.FlavorMySQL, clients: []string{"mariadb-node", "mysql2"}, drawn: true},
	{check: "refused.change-user", why: laterChange, flavor: testkit.FlavorMySQL, clients: []string{"mysqli", "mysql2"}},
}

// knownOn returns the differences on a flavour.
func knownOn(flavor string) []difference {
	return slices.DeleteFunc(slices.Clone(knownDifferences), func(d difference) bool { return d.flavor != "" && d.flavor != flavor })
}

// listed returns the client's known difference in the check, or the zero value.
func listed(known []difference, client, check string) difference {
	for _, d := range known {
		if d.check == check && (d.clients == nil || slices.Contains(d.clients, client)) {
			return d
		}
	}
	return difference{}
}
