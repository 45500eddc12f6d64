package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// peers start the system that zero is compared with, by flavour.
var peers = map[string]func(context.Context, *fleet.Fleet) (*system, error){testkit.FlavorMariaDB: startGalera, testkit.FlavorMySQL: startGroup}

// peerSettings replace zero's my.cnf.
func peerSettings(uint32, string, uint16) (string, error) {
	return "[mysqld]\nlog_bin=binlog\nlog_slave_updates\nbinlog_format=ROW\nreport_host=127.0.0.1\n", nil
}

const peerPassword = "peer-password"

var application = []string{
	"CREATE DATABASE " + stage.Database,
	fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'", stage.AppUser, peerPassword),
	fmt.Sprintf("GRANT ALL ON %s.* TO %s", stage.Database, stage.AppUser),
}

// newPeer makes three servers, and starts none. args gets the addresses of all members, three of the server's own, and the file with the certificate of all.
func newPeer(ctx context.Context, f *fleet.Fleet, name string, args func(members string, own []string, cert string) []string) (*system, error) {
	cert, err := gauge.Certificate(f.Dir())
	if err != nil {
		return nil, err
	}
	if err := gauge.SysbenchTLS(f.Dir(), cert, cert, cert); err != nil {
		return nil, err
	}
	encryption := []string{"--ssl-ca=" + cert, "--ssl-cert=" + cert, "--ssl-key=" + cert}
	ports, err := f.FreePorts(9)
	if err != nil {
		return nil, err
	}
	var addrs []string
	for _, port := range ports {
		addrs = append(addrs, fleet.Host{}.Addr(port))
	}
	s := &system{name: name, fleet: f, password: peerPassword, relayed: true}
	for own := range slices.Chunk(addrs, 3) {
		server, err := f.NewMaria(ctx, fleet.MariaConfig{
			Name: fmt.Sprint("db", len(s.servers)+1), Args: slices.Concat(serverArgs(f.Flavor()), encryption, args(addrs[0]+","+addrs[3]+","+addrs[6], own, cert)),
		})
		if err != nil {
			return nil, err
		}
		s.servers = append(s.servers, server)
	}
	return s, nil
}

const galeraSynced = "SELECT COUNT(*) FROM information_schema.global_status WHERE variable_name = 'wsrep_local_state' AND variable_value IN (2, 4)"

var recoveredPosition = regexp.MustCompile(`Recovered position: (\S+)`)

// startGalera starts a cluster with one writer, db1. The other servers are HAProxy's backups.
func startGalera(ctx context.Context, f *fleet.Fleet) (*system, error) {
	s, err := newPeer(ctx, f, "Galera", func(members string, own []string, cert string) []string {
		return []string{
			"--wsrep-on", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--innodb-autoinc-lock-mode=2", "--wsrep-slave-threads=4",
			"--wsrep-cluster-address=gcomm://" + members, "--wsrep-node-address=" + own[0], "--wsrep-node-name=" + own[0],
			"--wsrep-sst-method=mariabackup", "--wsrep-sst-auth=root:", "--wsrep-sst-receive-address=" + own[1],
			fmt.Sprintf("--wsrep-provider-options=gmcast.listen_addr=tcp://%s;ist.recv_addr=%s;gcs.fc_limit=256;gcs.fc_single_primary=yes;"+
				"socket.ssl=yes;socket.ssl_ca=%[3]s;socket.ssl_cert=%[3]s;socket.ssl_key=%[3]s", own[0], own[2], cert),
		}
	})
	if err != nil {
		return nil, err
	}
	first := s.servers[0]
	if err := errors.Join(first.Start(ctx, "--wsrep-new-cluster"), first.Exec(ctx, application...), first.Stop(ctx)); err != nil {
		return nil, err
	}
	for _, server := range s.servers[1:] { // a copy spares a full state transfer
		if err := errors.Join(os.RemoveAll(server.DataDir()), os.CopyFS(server.DataDir(), os.DirFS(first.DataDir()))); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(first.Start(ctx, "--wsrep-new-cluster"), fleet.StartAll(ctx, s.servers[1:]...)); err != nil {
		return nil, err
	}
	h := &haproxy{system: s, query: galeraSynced, backups: true}
	s.ready = func(ctx context.Context) error {
		return errors.Join(s.awaitAll(ctx, galeraSynced), h.set(0, "state ready"), await(ctx, "db1 is the writer", func(ctx context.Context) error {
			if i, err := s.primary(ctx, -1); err != nil || i == 0 {
				return err
			}
			return errors.New("HAProxy still uses a backup")
		}))
	}
	s.move = func(_ context.Context, from int) error { return h.set(from, "state drain") } // connections stay until the clients renew them
	s.rejoin = func(ctx context.Context, i int) error {                                    // as the packaged unit does
		command := append(s.servers[i].Command(), "--wsrep-recover")
		out, err := f.Run(ctx, command[0], command[1:]...)
		position := recoveredPosition.FindStringSubmatch(out.Stderr)
		if position == nil {
			return errors.Join(err, fmt.Errorf("--wsrep-recover names no position: %s", out.Stderr))
		}
		return s.servers[i].Start(ctx, "--wsrep-start-position="+position[1])
	}
	return s, h.start(ctx)
}

// startGroup starts Group Replication in single-primary mode.
func startGroup(ctx context.Context, f *fleet.Fleet) (*system, error) {
	s, err := newPeer(ctx, f, "Group Replication", func(members string, own []string, _ string) []string {
		args := []string{"--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--plugin-load-add=group_replication.so"}
		for _, option := range []string{
			"start-on-boot=OFF", "group-name=aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa", "local-address=" + own[0], "group-seeds=" + members,
			"ip-allowlist=127.0.0.1", "recovery-get-public-key=ON", "paxos-single-leader=ON", "ssl-mode=REQUIRED", "recovery-use-ssl=ON",
		} {
			args = append(args, "--group-replication-"+option)
		}
		return args
	})
	if err != nil {
		return nil, err
	}
	const (
		join    = "START GROUP_REPLICATION USER='repl', PASSWORD='" + peerPassword + "'"
		members = " FROM performance_schema.replication_group_members WHERE member_state = 'ONLINE'"
	)
	s.ready = func(ctx context.Context) error { return s.awaitAll(ctx, "SELECT COUNT(*) = 3"+members) }
	s.rejoin = func(ctx context.Context, i int) error {
		if err := s.servers[i].Start(ctx); err != nil {
			return err
		}
		return await(ctx, "the group admits the server", func(context.Context) error { return s.servers[i].Exec(ctx, join) })
	}
	s.move = func(ctx context.Context, from int) error {
		uuid, err := s.servers[(from+1)%len(s.servers)].Value(ctx, "SELECT @@server_uuid")
		if err != nil {
			return err
		}
		return s.servers[from].Exec(ctx, "SELECT group_replication_set_as_primary('"+uuid+"')")
	}
	bootstrap := slices.Concat(application, []string{
		"CREATE USER repl IDENTIFIED BY '" + peerPassword + "'", "GRANT REPLICATION SLAVE, CONNECTION_ADMIN ON *.* TO repl",
		"SET GLOBAL group_replication_bootstrap_group = ON", join, "SET GLOBAL group_replication_bootstrap_group = OFF",
	})
	if err := errors.Join(s.servers[0].Start(ctx), s.servers[0].Exec(ctx, bootstrap...)); err != nil {
		return nil, err
	}
	h := &haproxy{system: s, query: "SELECT COUNT(*)" + members + " AND member_id = @@server_uuid AND member_role = 'PRIMARY' AND NOT @@read_only"}
	return s, errors.Join(s.rejoin(ctx, 1), s.rejoin(ctx, 2), h.start(ctx))
}
