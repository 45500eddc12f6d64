package redact

import "regexp"

// account matches a quoted statement up to the word after which a password or its hash can stand.
var account = regexp.MustCompile(`(?is)^(.*?Query: '.*?(?:\bIDENTIFIED|PASSWORD)\b).+`)

// ApplierError returns the message of a replica's applier without passwords. That message quotes the failed statement.
// MariaDB logs an account's password as it was typed, and MySQL logs its hash.
func ApplierError(message string) string {
	return account.ReplaceAllString(message, "$1 (the rest is hidden)'")
}
