package finding

// Kinds about a service address, which is their subject.
var (
	ServiceAddressUnheld    = critical("service-address-unheld", "Fix what the text names. `journalctl -u zeroaddress` on the proxies' hosts says more.")
	ServiceAddressShared    = critical("service-address-shared", "Let VRRP (IP protocol 112) pass between these hosts. If it does, restart zeroaddress on them.")
	ServiceAddressWrongPort = warning("service-address-wrong-port", "Remove the cause that the text names, or give the applications the port of the virtual IP.")
	ServiceAddressNoSpare   = warning("service-address-no-spare", "Fix what the text names, or join another host with a proxy in that network.")
)
