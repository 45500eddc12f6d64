// Package exchange makes a keeper the server of Zabbix proxies, agents and senders.
//
// Every keeper answers active proxies, agents and senders. The leader also polls the passive proxies.
// Values go to the history. Availability, discoveries, registrations and task results go to the state machine.
//
// A proxy deletes what a server acknowledges, so the package keeps these rules:
//
//   - A success follows durability on a majority. After any other answer the proxy sends the batch again.
//   - A bad record is skipped and counted. A refusal of its batch would block the proxy permanently.
//   - The local state is enough to accept a value. Only a fresh state may refuse a caller, skip a value or make a configuration.
//   - A task is marked as sent before it is sent, so a command runs at most once.
//
// A message holds 100,000 records and --zabbix-max-frame bytes, or a quarter of those bytes from callers other than proxies. A
// proxy's larger batch is stored in parts, which a retry skips. A 7.0 proxy gets its whole configuration after any change, and
// otherwise an empty answer. An unreadable secret fails its task, or leaves the proxy with its previous configuration.
package exchange
