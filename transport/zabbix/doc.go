// Package zabbix encodes the frames and messages that Zabbix servers, proxies, agents and senders exchange.
// It writes the forms of Zabbix 6.0 and 7.0, and also reads the forms that the manual of 5.4 shows. It opens no connection.
//
// The numbers of a frame are little-endian:
//
//	"ZBXD"    4 bytes
//	flags     1 byte: 1 always, 2 for a zlib body, 4 for a large header
//	length    4 bytes, or 8 in a large header: the size of the body as sent
//	reserved  4 bytes, or 8 in a large header: the size of a zlib body after decompression
//	body      a JSON object
//
// The two ends take turns, so bytes that arrive directly behind a frame are an error.
//
// A proxy repeats a refused batch indefinitely. Parse therefore skips and counts a bad record, and keeps the rest of its message.
package zabbix
