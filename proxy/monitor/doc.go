// Package monitor reports zero's fleet to a Zabbix 6.0 or 7.0 server, in the role of an active or a passive Zabbix proxy.
//
// The server's configuration becomes a plan. The collector surveys the keepers when an item of the plan is due.
// The dialect knows which version to speak, and notices a server that speaks neither.
// Values wait in the buffer until the server acknowledges them. The outbox adds availability, registrations and task results.
//
// The directory holds these files:
//
//	plan.json           hosts, item ids, keys and intervals; no macros and no passwords
//	values/FIRST-COUNT  COUNT values with ids from FIRST, as one compressed Zabbix frame
//
// The buffer uses plain files, because a damaged or stalled memory-mapped database could stop the process that serves MySQL clients.
// The checksum of zlib reveals damage, which costs only the values of that file.
package monitor
