package finding

// Kinds about Zabbix. The subject is the name of a zeroproxy, or of a Zabbix proxy.
var (
	ZabbixServerVersion = warning("zabbix-server-version",
		"Report to a Zabbix 6.0 or 7.0 server. Give a passive zeroproxy the server's version as --zabbix-version.")
	ZabbixServerSilent = warning("zabbix-server-silent",
		"Read the zeroproxy's log. Start the Zabbix server, or correct the proxy's name, address or certificate in Zabbix.")
	ZabbixProxyVersion = warning("zabbix-proxy-version", "Run a Zabbix proxy of version 6.0 or 7.0.")
	ZabbixProxyBlocked = warning("zabbix-proxy-blocked",
		"Remove the cause that the text names. For a frame that is too large, raise --zabbix-max-frame on every keeper.")
	ZabbixProxySilent = warning("zabbix-proxy-silent",
		"Start the proxy, or read its log and `zeroctl monitor proxy list`. If it is gone for good, move, disable or remove its hosts.")
)
