package zabbix

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// upstream is a real Zabbix installation: the server, its database and the frontend's API.
type upstream struct {
	t        *testing.T
	fleet    *fleet.Fleet
	programs release
	db       *fleet.Maria
	server   *fleet.Proc
	url      string
	token    any
}

type object = map[string]any

// installUpstream takes Zabbix's root directory, the database's socket and the server's port.
// It loads only the initial rows that a login needs, because Zabbix's own templates take long to load.
const installUpstream = `
sql=$1/usr/share/zabbix-server-mysql
{
	echo 'CREATE DATABASE zabbix COLLATE utf8mb4_bin; GRANT ALL ON zabbix.* TO zabbix@localhost IDENTIFIED BY "zabbix"; USE zabbix;'
	zcat "$sql/schema.sql.gz"
	zcat "$sql/data.sql.gz" | awk '/^INSERT/ { keep = $3 ~ /^.?(role|role_rule|ugset|users|usrgrp|users_groups|user_ugset|hstgrp|config).?$/ } keep'
} | mariadb --no-defaults --user root --socket "$2"

mkdir -p web/conf
cp -r "$1"/usr/share/zabbix/{api_jsonrpc.php,include} web
ln -s "$1"/usr/share/zabbix/{app,vendor} web
sed -i "s|/etc/zabbix|$PWD/web/conf|" web/include/classes/core/CConfigFile.php
touch web/conf/maintenance.inc.php
echo '<?php $DB = ["TYPE" => "MYSQL", "SERVER" => "localhost", "DATABASE" => "zabbix", "USER" => "zabbix", "PASSWORD" => "zabbix", "DOUBLE_IEEE754" => true];
$ZBX_SERVER = "127.0.0.1"; $ZBX_SERVER_PORT = '"$3;" >web/conf/zabbix.conf.php
`

const upstreamSettings = `
ListenIP=127.0.0.1
ListenPort=%[1]d
DBSocket=%[2]s
DBName=zabbix
DBUser=zabbix
DBPassword=zabbix
# Debian 12 pairs this Zabbix with a newer MariaDB than Zabbix knows.
AllowUnsupportedDBVersions=1
LogType=console
AllowRoot=1
PidFile=%[3]s/server.pid
SocketDir=%[3]s
TLSCAFile=%[3]s/ca.crt
TLSCertFile=%[3]s/zabbix.crt
TLSKeyFile=%[3]s/zabbix.key
CacheUpdateFrequency=1
ProxyConfigFrequency=1
StartTrappers=2
StartDBSyncers=1
StartPreprocessors=1
StartLLDProcessors=1
StartAlerters=1
StartPollers=0
StartPollersUnreachable=0
StartHistoryPollers=0
StartHTTPPollers=0
StartODBCPollers=0
StartPingers=0
StartDiscoverers=0
`

// newUpstream starts the database and the frontend. The caller starts the server.
func newUpstream(t *testing.T, f *fleet.Fleet, programs release, serverPort, webPort int) *upstream {
	web := fmt.Sprint("127.0.0.1:", webPort)
	u := &upstream{t: t, fleet: f, programs: programs, url: "http://" + web + "/api_jsonrpc.php"}
	var err error
	u.db, err = f.StartMaria(t.Context(), fleet.MariaConfig{Name: "zabbix-db", ServerID: 100, Args: []string{
		"--read-only=0", "--skip-log-bin", "--innodb-flush-log-at-trx-commit=0", "--innodb-file-per-table=0", "--debug-no-sync",
	}})
	must(t, err)
	writeCertificates(t, f.Dir(), "Example", "zabbix", "zero")
	res, err := f.RunInput(t.Context(), installUpstream, "bash", "-seo", "pipefail", programs.root, u.db.Socket(), fmt.Sprint(serverPort))
	must(t, err)
	must(t, expect(res.Code == 0, "install Zabbix: %s", res.Stderr))
	must(t, os.WriteFile(u.path("server.conf"), fmt.Appendf(nil, upstreamSettings, serverPort, u.db.Socket(), f.Dir()), 0o600))
	program, args := programs.command("usr/sbin/zabbix_server", "-f", "-c", u.path("server.conf"))
	u.server = u.proc("zabbix-server", program, args...)
	must(t, u.proc("frontend", "php", "-d", "mysqli.default_socket="+u.db.Socket(), "-S", web, "-t", u.path("web")).Start(t.Context()))
	await(t, func() (err error) {
		u.token, err = u.try("user.login", object{"username": "Admin", "password": "zabbix"})
		return err
	})
	return u
}

func (u *upstream) path(name string) string { return filepath.Join(u.fleet.Dir(), name) }

func (u *upstream) proc(name, program string, args ...string) *fleet.Proc {
	p, err := u.fleet.NewProc(fleet.ProcConfig{Name: name, Path: program, Args: args, StopTimeout: patience, KillOnClose: true})
	must(u.t, err)
	return p
}

// try calls a method of the frontend's API.
func (u *upstream) try(method string, params any) (any, error) {
	body, err := json.Marshal(object{"jsonrpc": "2.0", "id": 1, "auth": u.token, "method": method, "params": params})
	must(u.t, err)
	resp, err := (&http.Client{Timeout: patience}).Post(u.url, "application/json-rpc", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var answer struct{ Result, Error any }
	err = json.NewDecoder(resp.Body).Decode(&answer)
	return answer.Result, expect(err == nil && answer.Error == nil, "%s: %s, %v, %v", method, resp.Status, err, answer.Error)
}

func (u *upstream) call(method string, params any) {
	u.t.Helper()
	_, err := u.try(method, params)
	must(u.t, err)
}

// value returns the result of a query in Zabbix's database.
func (u *upstream) value(query string, args ...any) string {
	u.t.Helper()
	text, err := u.db.Value(u.t.Context(), "SELECT COALESCE(("+query+"), '')", args...)
	must(u.t, err)
	return text
}

// shows waits until a query has the wanted result.
func (u *upstream) shows(want any, query string, args ...any) {
	u.t.Helper()
	await(u.t, func() error {
		got := u.value(query, args...)
		return expect(got == fmt.Sprint(want), "%s %v: got %q, want %v\n%s", query, args, got, want, u.server.LogTail(10))
	})
}

func (u *upstream) hostID(name string) string {
	return u.value("SELECT hostid FROM zabbix.hosts WHERE host = ?", name)
}

// proxyColumn names a host's proxy.
func (u *upstream) proxyColumn() string { return differs(u.programs, "proxy_hostid", "proxyid") }

func (u *upstream) proxyID(name string) string {
	return u.value(differs(u.programs, "SELECT hostid FROM zabbix.hosts WHERE host = ?", "SELECT proxyid FROM zabbix.proxy WHERE name = ?"), name)
}

// importTemplates also creates the autoregistration actions of the manual.
func (u *upstream) importTemplates() {
	source, err := os.ReadFile("../../../cli/deploy/zabbix/zero.yaml")
	must(u.t, err)
	create := object{"createMissing": true}
	u.call("configuration.import", object{"format": "yaml", "source": string(source),
		"rules": object{differs(u.programs, "groups", "template_groups"): create, "templates": create, "items": create, "triggers": create, "graphs": create}})
	u.shows(bytes.Count(source, []byte("expression:")), "SELECT COUNT(*) FROM zabbix.triggers")
	u.shows(bytes.Count(source, []byte("graph_items:")), "SELECT COUNT(*) FROM zabbix.graphs")
	const autoregistration, hostMetadata, contains, linkTemplate = 2, 24, 2, 6
	var actions []object
	for _, kind := range []string{"cluster", "keeper", "group", "agent", "proxy"} {
		actions = append(actions, object{
			"name": kind, "eventsource": autoregistration,
			"filter":     object{"evaltype": 0, "conditions": []object{{"conditiontype": hostMetadata, "operator": contains, "value": "zero-" + kind}}},
			"operations": []object{{"operationtype": linkTemplate, "optemplate": []object{{"templateid": u.hostID("zero " + kind)}}}},
		})
	}
	u.call("action.create", actions)
}

// setMacro changes a macro in every template.
func (u *upstream) setMacro(name, value string) {
	_, err := u.db.DB().ExecContext(u.t.Context(), "UPDATE zabbix.hostmacro SET value = ? WHERE macro = ?", value, name)
	must(u.t, err)
}
