package tuning

import (
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// Variable is a global variable of a running server.
type Variable struct {
	Name      string // as this server spells it
	Value     string
	Given     bool // by an option or a statement; the value may still be the default
	Set       bool // by a statement
	Persisted bool // MySQL's SET PERSIST has stored a value, which overrides the option files
}

// Variables are a server's variables, by Name.
type Variables map[string]Variable

// Query returns the statement whose rows VariablesOf reads.
func Query(flavor string) string {
	list := "('" + strings.Join(Names(flavor), "','") + "','tx_isolation','large_pages','binlog_format','innodb_buffer_pool_size_max','version','" + ProxyHosts + "','" + poolChunk + "')"
	if flavor == api.FlavorMySQL {
		return `SELECT VARIABLE_NAME AS name, g.VARIABLE_VALUE AS value, '' AS origin FROM performance_schema.global_variables g WHERE VARIABLE_NAME IN ` + list + `
UNION ALL SELECT VARIABLE_NAME, '', VARIABLE_SOURCE FROM performance_schema.variables_info WHERE VARIABLE_SOURCE <> 'COMPILED'
UNION ALL SELECT VARIABLE_NAME, '', 'STORED' FROM performance_schema.persisted_variables`
	}
	return "SELECT VARIABLE_NAME AS name, GLOBAL_VALUE AS value, GLOBAL_VALUE_ORIGIN AS origin FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME IN " + list
}

// untraced are the defaults of the variables for which a server does not record that an option has set them.
var untraced = map[string]string{
	"time_zone": "SYSTEM", "transaction_isolation": "REPEATABLE-READ", "autocommit": "ON", "lc_time_names": "en_US",
	"character_set_server": "", "collation_server": "", // their defaults differ between builds
}

// VariablesOf reads the rows of Query. MySQL has up to three for a variable, because a join would read its tables many times.
func VariablesOf[Row ~map[string]string](rows []Row) Variables {
	all := Variables{}
	for _, row := range rows {
		name, _ := Name(row["name"])
		v := all[name]
		v.Name = strings.ToLower(row["name"])
		if row["value"] != "" {
			v.Value = row["value"]
		}
		switch row["origin"] {
		case "", "COMPILE-TIME", "AUTO", "ENVIRONMENT":
		case "STORED":
			v.Persisted = true
		case "SQL", "DYNAMIC":
			v.Given, v.Set = true, true
		default:
			v.Given = true
		}
		all[name] = v
	}
	for name, v := range all {
		usual, hidden := untraced[name]
		v.Given = v.Given || hidden && v.Value != usual
		all[name] = v
	}
	return all
}

// Ceiling returns the ceiling for File, on a server that may use so many bytes. Large pages would be allocated up to it.
func (v Variables) Ceiling(bytes int64) int64 {
	if _, limited := v[BufferPool+"_max"]; !limited || v["large_pages"].Value == "ON" {
		return 0
	}
	return bytes
}
