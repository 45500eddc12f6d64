// Package tuner gives a server its host group's settings: it has the server's program judge them, writes them into an option
// file, applies the dynamic ones, and takes back those with which the server does not start.
//
// Each value is applied once to each process. The server may round it, and an operator may change it with SET GLOBAL, so a
// comparison with the running value would never end.
package tuner
