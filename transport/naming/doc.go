// Package naming shows database servers by the names of their agents. Records, JSON and hooks keep the addresses, because
// a name can change. Only the code that writes for a person calls this package.
package naming
