// Package auth loads, reloads and creates the TLS certificates of zero's programs, checks the subjects of Zabbix peers, and compares tokens.
package auth
