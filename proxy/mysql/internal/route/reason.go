package route

// Reason is why a read goes to the primary.
type Reason uint8

// The reasons. Their names are labels of a metric, and docs/proxy/read-write-splitting.md explains each.
const (
	None        Reason = iota
	Transaction        // a transaction is open, or autocommit is off
	Statement          // the text is no plain read of tables
	Session            // the session has state that only its connection to the primary has
	View               // a table has the MEMORY engine, or is a view that is not known to be a plain read
	NoLease            // the proxy has no lease, or a switch holds the group
	NoReplica          // the keepers name no fit read server
	Lag                // the replica lacks a write
	Doubt              // a position is unknown, or belongs to another history
	Refused            // the replica refuses the account or a setting
	Busy               // the limit of connections to replicas is reached
	Lost               // the replica does not answer
	Failed             // the replica answered with an error
	Locked             // a session of this proxy has locked a table for writing
	Isolation          // the level is READ UNCOMMITTED, or SERIALIZABLE in a transaction
	Untried            // no transaction that began alike has ended yet, and others write
	Mixed              // a transaction that began alike has needed the primary's snapshot
	Conflict           // a transaction needed the primary's snapshot, which differed, and was rolled back
	Far                // the primary is nearer than every replica that could serve the read
	reasons
)

func (r Reason) String() string {
	return [reasons]string{"", "transaction", "statement", "session", "view", "no-lease", "no-replica", "lag", "doubt", "refused", "busy", "lost", "error",
		"locked", "isolation", "untried", "mixed", "conflict", "far"}[r]
}
