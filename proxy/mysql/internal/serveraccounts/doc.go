// Package serveraccounts logs clients in with the accounts that the servers own, whose passwords no configuration has.
//
// [Book.LogIn] has a server check the client's password, and returns a [Pass]. Each server connection of that session must
// then stand [Pass.Check], which compares CURRENT_USER() with what that server would give the client itself.
package serveraccounts
