// Package tcpalive lets a server's agent tell, for each connection, whether the proxy's host still runs.
//
// A proxy's kernel sends a TCP keepalive probe after every idle second, also while the proxy itself gets no CPU. The
// server's kernel counts the segments that each socket receives, and shows the count to any user, as ss -i does.
//
// Other clients may be silent for hours, so a proxy marks its connections: its SYN offers a maximum segment size that no
// network has. That mark costs no round trip, is invisible in SQL, and passes NAT. A relay that ends the TCP connection
// drops the mark together with the probes.
package tcpalive
