// Package convert translates between the keepers' requests and the database: a datasource into a source, and an error into
// its wire code.
package convert
