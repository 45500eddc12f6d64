// Package zabbix tests both sides of the monitoring exchange against Debian 12's Zabbix 6.0 and Debian 13's Zabbix 7.0.
//
// Each test of the keepers as a Zabbix server has a lab of four hosts. Each host is a network namespace without a route out of the lab.
//
//	k1 k2 k3   keepers
//	branch     zabbix_proxy and the Zabbix agents
//
// The test itself is the operator, and runs zabbix_sender. The proxy retains sent values in its SQLite file.
// That file is the reference for the keepers' history.
//
// The upstream tests run zeroproxy against a real zabbix_server.
//
// The tests need root. The flag -long adds random faults and larger backlogs.
package zabbix
