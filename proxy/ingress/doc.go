// Package ingress serves a proxy's frame port. The first bytes of a connection choose its handler:
//
//	68 66 .. .. 00     a frame of op 0                      Sections
//	68 66 .. .. 01     a frame of op 1                      Traffic
//	Config.PlainMagic  an unencrypted tunnel stream         Plain
//	16                 TLS that offers ALPN "zero-tunnel"   Tunnel
//	16                 other TLS, with a server name        TLS
//	A to Z             an HTTP/1 request, or h2c            HTTP
//
// A peer in Config.Balancers may send a PROXY header first. Otherwise the package only peeks, so a handler gets a plain
// socket with all its bytes. Until the handler calls [Conn.Established], a connection has a deadline,
// and a newer connection may evict it.
//
// A whole frame of op 1 goes first to Config.Express, in the goroutine that accepts.
package ingress
