package api

// Requests of an operator about an application's database account. The leader passes each on to the primary's agent, under the
// same name. Both take an AccountRequest, answer with an AccountAnswer, and are safe to repeat.
const (
	AccountShow   = "AccountShow"
	AccountChange = "AccountChange"
)

// The actions of AccountChange.
const (
	AccountCreate   = "create"   // the account at Host and Database if they are missing, with all privileges on it; then as AccountGrant
	AccountGrant    = "grant"    // only what proxies need to check a session
	AccountPassword = "password" // set Password
	AccountDrop     = "drop"
	AccountBinlog   = "binlog" // grant what a reader of the binary log needs
	AccountReplay   = "replay" // create what the key replay needs on the servers, and grant it
	// AccountRestore writes all accounts that the server enforces back into its grant tables. User names the proxies' probe account.
	AccountRestore = "restore"
)

// AccountRequest names the accounts of one user.
type AccountRequest struct {
	HostGroup string `json:"hostGroup"`
	Action    string `json:"action,omitempty"`
	User      string `json:"user"`
	Host      string `json:"host,omitempty"` // of AccountCreate; the other actions change each account of the user
	Database  string `json:"database,omitempty"`
	Password  string `json:"password,omitempty"`
}

// AccountAnswer lists the hosts for which the user had an account before the request.
type AccountAnswer struct {
	Hosts []string `json:"hosts"`
}
