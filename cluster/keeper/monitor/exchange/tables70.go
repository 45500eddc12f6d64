package exchange

import (
	"slices"
	"strings"
)

// schema70 lists the tables and columns of Zabbix 7.0. A 7.0 proxy takes only its exact columns, in its order.
var schema70 = func() (list []tableSchema) {
	for _, s := range schema {
		switch s.name {
		case "hstgrp":
			continue
		case "config":
			s.columns = strings.Replace(s.columns, " discovery_groupid", "", 1)
		case "httptest":
			s.columns = strings.Replace(s.columns, " delay", " delay status", 1)
		case "items":
			s.columns = strings.Replace(s.columns, ` timeout="3s"`, " timeout", 1)
		}
		list = append(list, tableSchema{s.name, s.columns + " " + appended70[s.name]})
	}
	return slices.Insert(list, 2, tableSchema{"host_inventory", inventoryColumns})
}()

// appended70 has the columns that 7.0 adds at the end of a table. The timeouts apply to items without their own.
var appended70 = map[string]string{
	"config": `timeout_zabbix_agent="3s" timeout_simple_check="3s" timeout_snmp_agent="3s" timeout_external_check="3s"
		timeout_db_monitor="3s" timeout_http_agent="3s" timeout_ssh_agent="3s" timeout_telnet_agent="3s" timeout_script="3s"
		timeout_browser="60s"`,
	"drules":          `concurrency_max=0`,
	"dchecks":         `allow_redirect=0`,
	"hostmacro":       `automatic=0`,
	"hosts_templates": `link_type=0`,
	"interface_snmp":  `max_repetitions`,
}

// inventoryColumns belong to a table without rows, which a proxy requires beside the hosts.
const inventoryColumns = `hostid type type_full name alias os os_full os_short serialno_a serialno_b tag asset_tag macaddress_a macaddress_b
	hardware hardware_full software software_full software_app_a software_app_b software_app_c software_app_d software_app_e
	contact location location_lat location_lon notes chassis model hw_arch vendor contract_number installer_name deployment_status
	url_a url_b url_c host_networks host_netmask host_router oob_ip oob_netmask oob_router
	date_hw_purchase date_hw_install date_hw_expiry date_hw_decomm
	site_address_a site_address_b site_address_c site_city site_state site_country site_zip site_rack site_notes
	poc_1_name poc_1_email poc_1_phone_a poc_1_phone_b poc_1_cell poc_1_screen poc_1_notes
	poc_2_name poc_2_email poc_2_phone_a poc_2_phone_b poc_2_cell poc_2_screen poc_2_notes`

func schemaOf(v version) []tableSchema {
	if v == version70 {
		return schema70
	}
	return schema
}
