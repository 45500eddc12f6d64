package finding

// Kinds about what a daemon needs after an election, or without keepers.
var (
	// The subject is the keeper's name.
	KeeperRouteBroken = critical("keeper-route-broken", "Check the routes and firewalls from those hosts to the keeper's port. With an own PKI, compare their --trust-ca.")
	// The subject is a proxy's name or a server's address.
	KeepersUnlisted = warning("keepers-unlisted", "Name all keepers in its --keepers, and restart it.")
	// The subject is a proxy's name.
	LendRefused      = warning("lend-refused", "Give the proxy and the agents the same CAs, or the same --lend-token-ref. Open the agents' --listen port to it.")
	ProxyFull        = warning("proxy-full", "Close idle connections, or raise the limit: a user's or the server's max_connections, or the proxy's limit of open files.")
	PoolFull         = warning("pool-full", "Raise the host group's max_conn, or end the sessions that keep its connections. zeroctl proxy pools shows why they do.")
	ReaderPortClosed = warning("reader-port-closed", "Stop the program that `ss -ltnp` shows at that port, or give the proxy another --mysql-reader. It keeps trying.")
	ProxyDisk        = critical("proxy-disk", "Free space on the volume of the proxy's --data, or make it writable again.")
)
