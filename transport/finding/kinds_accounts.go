package finding

const separateUsers = "Give each set of privileges its own user, or drop the unused accounts. On MariaDB, client_address keeps them apart."

// Kinds about database accounts.
var (
	// The subject is a host group. The first kind replaces the second under --strict-accounts.
	HostGrantsMerged = critical("host-grants-merged", separateUsers)
	HostGrantsDiffer = note("host-grants-differ", separateUsers)
	// The subject is a server's address.
	AccountsReplaced = critical("accounts-replaced", "Restart no server, and run no FLUSH PRIVILEGES. When the load has ended, write the accounts back.")
	// The subject is a proxy's name.
	FiltersUnreadable  = note("filters-unreadable", "Run the SQL of `zeroagent init --flavor mysql --print-sql` again on those servers.")
	AccountRefused     = warning("account-refused", "Follow the remedy in the text. The finding ends when the account passes, or an hour after its last refusal.")
	AccountsUnreadable = critical("accounts-unreadable", "An agent with --dba-user and --strict-accounts creates the procedures, or logs why it cannot. "+
		"Otherwise run the SQL of `zeroagent init --strict-accounts --print-sql` on that server; MySQL also needs --flavor mysql.")
)
