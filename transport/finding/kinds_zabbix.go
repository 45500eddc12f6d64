package finding

// Kinds about the versions of Zabbix. The subject is the name of a zeroproxy, or of a Zabbix proxy.
var (
	ZabbixServerVersion = warning("zabbix-server-version",
		"Report to a Zabbix 6.0 or 7.0 server. Give a passive zeroproxy the server's version as --zabbix-version.")
	ZabbixProxyVersion = warning("zabbix-proxy-version", "Run a Zabbix proxy of version 6.0 or 7.0.")
)
