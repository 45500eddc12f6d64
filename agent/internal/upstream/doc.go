// Package upstream looks at a host group's source over SQL: an outside server, or the other site's proxies. It changes nothing
// there, and needs only REPLICATION SLAVE and REPLICATION CLIENT.
package upstream
