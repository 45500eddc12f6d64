package conf

import "net/netip"

const serviceAddressKey = "service_address"

func readServiceAddress(basic *mapping) string {
	text, given := basic.text(serviceAddressKey)
	if !given {
		return ""
	}
	at, err := netip.ParseAddrPort(text)
	if ip := at.Addr(); err != nil || at.Port() == 0 || !ip.IsGlobalUnicast() || ip.Is4In6() || ip.Zone() != "" {
		basic.fail(serviceAddressKey, "want an IP address of the proxies' network with a port, such as 10.0.0.100:6033")
		return ""
	}
	return at.String()
}

func serviceAddressRemovals(live, next *Config) []string {
	if live.ServiceAddress == "" || live.ServiceAddress == next.ServiceAddress {
		return nil
	}
	return []string{"gives up the virtual IP " + live.ServiceAddress + ": its clients reach no proxy any more"}
}
