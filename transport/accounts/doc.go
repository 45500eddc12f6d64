// Package accounts judges which accounts of a server may log in through a proxy without a configured password.
//
// A server sees the proxy's address, and not the client's. [List.Judge] therefore admits a client only if the server gives
// the proxy the account and the rights that it would give that client. [List.Obstacles] says beforehand which accounts fail.
//
// The package opens no connection. It has the SQL that reads the grant tables, and that SQL returns no password hash.
package accounts
