// Package eligibility says which server may do what. It is pure: a verdict depends only on the facts in a [Server].
//
//	table.go          one row for each condition, with its effect on each duty: start here
//	conditions_*.go   when each condition holds, and the words for it
//	verdict.go        [Judge] applies the table, and [Compare] ranks the candidates of every switch
//	distance.go       which servers count as equally near
//	server.go         the facts
//	data.go, crash.go what heartbeats and the last comparison say about a replica's rows
//
// To add a reason, declare a [Condition], give it a row in the table and a case in table_test.go, and run this package's
// tests with -update, which rewrites the table in DESIGN.md. No caller changes, unless the condition needs a new fact.
// A bar also holds against an operator who names the server, except for those that waivedBy in package switching lists.
//
// The table does not prove that a switch loses no write. For that, choose in package switching compares the positions of
// the replicas that the table allows, and package replicas decides who is in the semi-sync set.
package eligibility
