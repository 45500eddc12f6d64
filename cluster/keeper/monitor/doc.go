// Package monitor is the keeper's feature for Zabbix monitoring.
//
// It serves the operators' requests, and feeds zero's own figures into the history. It connects three
// subpackages: exchange speaks Zabbix's protocol, history stores the values, and remotewrite forwards them.
//
// Every keeper accepts Zabbix traffic. Values bypass Raft. A keeper sends only changes of availability,
// registrations, discoveries and tasks to the leader.
package monitor
