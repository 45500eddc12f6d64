// Package monitor is "zeroctl monitor": the hosts, items and rules that proxies collect for Zabbix, and their history.
package monitor
