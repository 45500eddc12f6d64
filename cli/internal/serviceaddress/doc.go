// Package serviceaddress gives a service address to one proxy's host. The proxy has no privilege, so it asks the service zeroaddress,
// which runs keepalived. Each connection to that service carries one wish and one answer, in JSON. Fields are only added.
//
// The hosts greet each other over IP protocol 112. VRRP has no router id 0, so keepalived ignores these packets:
//
//	0  0x30, VRRP version 3 with type 0
//	1  0, as router id
//	2  the fitness of the sender's proxy
//	3  0
//	4  1: its keepalived stands by; 2: it holds the address; otherwise 0
//	5  1: it has a primary, and so prefers not to hold an unused address; otherwise 0
//	6  two times 0
//	8  the service address, in 16 bytes
package serviceaddress
