package exchange

import (
	"encoding/json"
	"fmt"
	"strings"
)

type tableSchema struct{ name, columns string }

// schema lists the tables and columns that a 6.0 server sends, in its order. A column with "=" has that JSON value in every row.
// Unused tables are sent empty, so that a proxy deletes the rows of its previous server.
var schema = []tableSchema{
	{"globalmacro", `globalmacroid macro value type`},
	{"hosts", `hostid host status=0 ipmi_authtype=-1 ipmi_privilege=2 ipmi_username="" ipmi_password="" name
		tls_connect=1 tls_accept=1 tls_issuer="" tls_subject="" tls_psk_identity="" tls_psk=""`},
	{"interface", `interfaceid hostid main type useip ip dns port available`},
	{"interface_snmp", `interfaceid version bulk community securityname securitylevel authpassphrase privpassphrase
		authprotocol privprotocol contextname`},
	{"hosts_templates", `hosttemplateid hostid templateid`},
	{"hostmacro", `hostmacroid hostid macro value type`},
	{"items", `itemid type snmp_oid="" hostid key_ delay history="90d" status=0 value_type trapper_hosts logtimefmt="" params=""
		ipmi_sensor="" authtype=0 username="" password="" publickey="" privatekey="" flags=0 interfaceid inventory_link=0
		jmx_endpoint="" master_itemid=null timeout="3s" url="" query_fields="" posts="" status_codes="200" follow_redirects=1
		post_type=0 http_proxy="" headers="" retrieve_mode=0 request_method=0 output_format=0 ssl_cert_file="" ssl_key_file=""
		ssl_key_password="" verify_peer=0 verify_host=0 allow_traps=0`},
	{"item_rtdata", `itemid lastlogsize mtime`},
	{"item_preproc", `item_preprocid itemid step type params error_handler=0 error_handler_params=""`},
	{"item_parameter", `item_parameterid itemid name value`},
	{"drules", `druleid name iprange delay`},
	{"dchecks", `dcheckid druleid type key_ snmp_community="" ports snmpv3_securityname="" snmpv3_securitylevel=0
		snmpv3_authpassphrase="" snmpv3_privpassphrase="" uniq=0 snmpv3_authprotocol=0 snmpv3_privprotocol=0
		snmpv3_contextname="" host_source=1 name_source=0`},
	{"regexps", `regexpid name`},
	{"expressions", `expressionid regexpid expression expression_type exp_delimiter case_sensitive`},
	{"hstgrp", `groupid`},
	{"config", `configid discovery_groupid snmptrap_logging=1 hk_history_global=0 hk_history="90d" autoreg_tls_accept=1`},
	{"httptest", `httptestid name delay agent authentication http_user http_password hostid http_proxy retries
		ssl_cert_file ssl_key_file ssl_key_password verify_peer verify_host`},
	{"httptestitem", `httptestitemid httptestid itemid type`},
	{"httptest_field", `httptest_fieldid httptestid type name value`},
	{"httpstep", `httpstepid httptestid name no url timeout posts required status_codes follow_redirects retrieve_mode post_type`},
	{"httpstepitem", `httpstepitemid httpstepid itemid type`},
	{"httpstep_field", `httpstep_fieldid httpstepid type name value`},
	{"config_autoreg_tls", `autoreg_tlsid tls_psk_identity tls_psk`},
}

// table holds its rows as JSON, which takes a fraction of the memory of 41 values for each item.
type table struct {
	fields    []string
	constants []string // for each field; empty if the rows give the value
	rows      []byte
}

// tables is a configuration under construction, by table name.
type tables map[string]*table

// newTables returns empty tables. A proxy before 6.0 gets no constant columns, because one unknown column voids an update.
func newTables(v version) tables {
	all := make(tables, len(schema))
	for _, s := range schemaOf(v) {
		t := new(table)
		for column := range strings.FieldsSeq(s.columns) {
			if field, constant, _ := strings.Cut(column, "="); constant == "" || v >= version60 {
				t.fields, t.constants = append(t.fields, field), append(t.constants, constant)
			}
		}
		all[s.name] = t
	}
	return all
}

// add appends a row. It takes a string, an integer or nil for each column without a constant, and ignores further values.
func (t *table) add(values ...any) {
	if len(t.rows) > 0 {
		t.rows = append(t.rows, ',')
	}
	separator := byte('[')
	for _, constant := range t.constants {
		t.rows, separator = append(append(t.rows, separator), constant...), ','
		if constant == "" {
			value, _ := json.Marshal(values[0]) // cannot fail for these types
			t.rows, values = append(t.rows, value...), values[1:]
		}
	}
	t.rows = append(t.rows, ']')
}

func (all tables) encode(v version) json.RawMessage {
	out := []byte{'{'}
	for _, s := range schemaOf(v) {
		t := all[s.name]
		out = fmt.Appendf(out, `"%s":{"fields":["%s"],"data":[`, s.name, strings.Join(t.fields, `","`))
		out = append(append(out, t.rows...), "]},"...)
	}
	if v == version70 { // takes only tables here
		return append(out[:len(out)-1], '}')
	}
	return append(out, `"macro.secrets":{}}`...)
}
