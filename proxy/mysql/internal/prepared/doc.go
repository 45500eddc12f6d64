// Package prepared holds the statements that a client has prepared with COM_STMT_PREPARE.
//
// The client knows a [Stmt] by an id of the proxy's, so the statement outlives its server connection. Before its first use on
// another connection, the caller runs [Stmt.PrepareOn] in the statement's [Scope]. [Stmt.Bind] then supplies what the client
// sends only once: the parameter types and the long data.
package prepared
