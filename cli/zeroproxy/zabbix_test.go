package main

import (
	"slices"
	"strings"
	"testing"
)

func TestZabbixFlags(t *testing.T) {
	for _, c := range []struct {
		want string // the start of the error
		edit func(*zabbixOptions)
	}{
		{"", func(*zabbixOptions) {}},
		{"", func(o *zabbixOptions) { o.servers, o.listen, o.from = nil, ":10051", []string{"10.0.0.9"} }},
		{"give either", func(o *zabbixOptions) { o.listen = ":10051" }},
		{"--zabbix-listen and", func(o *zabbixOptions) { o.servers, o.listen = nil, ":10051" }},
		{"--zabbix-listen:", func(o *zabbixOptions) { o.servers, o.listen, o.from = nil, "10051", []string{"10.0.0.9"} }},
		{"--zabbix-from:", func(o *zabbixOptions) { o.servers, o.listen, o.from = nil, ":10051", []string{"zabbix"} }},
		{"--zabbix-server:", func(o *zabbixOptions) { o.servers = []string{"a;b"} }},
		{"--zabbix-server:", func(o *zabbixOptions) { o.servers = []string{"http://zabbix"} }},
		{"--zabbix-name:", func(o *zabbixOptions) { o.name = "a/b" }},
		{"", func(o *zabbixOptions) { o.version = "7.0" }},
		{"--zabbix-version:", func(o *zabbixOptions) { o.version = "7.4" }},
		{"--zabbix-prefix:", func(o *zabbixOptions) { o.prefix = "" }},
		{"--zabbix-config-interval", func(o *zabbixOptions) { o.interval = 0 }},
		{"--zabbix-buffer-mib", func(o *zabbixOptions) { o.bufferMiB = 0 }},
		{"TLS needs", func(o *zabbixOptions) { o.ca = "ca.pem" }},
	} {
		o := &options{name: "n1", data: "data", keepers: []string{"k1:7001"}, zabbix: zabbixOptions{servers: []string{"z1", "z2:1", "::1"}}}
		app := o.app()
		c.edit(&o.zabbix)
		err := app.Validate()
		if (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
		if got := o.zabbix.servers; err == nil && got != nil && !slices.Equal(got, []string{"z1:10051", "z2:1", "[::1]:10051"}) {
			t.Errorf("servers: %v", got)
		}
	}
}
