package api

// The names of the secrets that logins of a host group's own accounts need are the group's name and these.
const (
	// CheckKeySuffix names an accounts.CheckKey. A local proxy gets only the part for its accounts.
	CheckKeySuffix = ".check-key"
	// PasswordKeySuffix names the private RSA key of MySQL's first primary. No local proxy gets it.
	PasswordKeySuffix = ".password-key"
)

// ShareLoginKeys is an order to an agent. It takes LoginKeys, and answers with LoginKeys.
const ShareLoginKeys = "ShareLoginKeys"

// LoginKeys is the body and the answer of ShareLoginKeys.
type LoginKeys struct {
	Check        string `json:"check,omitempty"`        // for the server's procedures
	WantPassword bool   `json:"wantPassword,omitempty"` // asks for Password
	Password     string `json:"password,omitempty"`     // the server's private RSA key, in PEM
}
