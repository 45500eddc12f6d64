package dbserver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/sqlconn"
)

// visitTimeout bounds the login and the queries of one Visit.
const visitTimeout = 5 * time.Second

// Peer is a server of a host group, as an account without privileges sees it.
type Peer struct {
	Address string
	Variables
	Executed    string
	Certificate *x509.Certificate // unverified; nil: it offers no TLS
}

// Visit reads a server over the network with the probe account.
func Visit(ctx context.Context, address, probePassword string) (Peer, error) {
	return visitAs(ctx, address, ProbeUser, probePassword, false)
}

func visitAs(ctx context.Context, address, user, password string, needTLS bool) (Peer, error) {
	p := Peer{Address: address}
	cfg := sqlconn.Config(user, password, "", address)
	cfg.AllowFallbackToPlaintext = !needTLS
	cfg.TLS = &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		p.Certificate = s.PeerCertificates[0] // Authority.Protection judges it
		return nil
	}}
	err := connect(ctx, cfg, visitTimeout, func(ctx context.Context, s session) (err error) {
		if p.Variables, err = s.readVariables(ctx); err != nil {
			return err
		}
		return s.conn.QueryRowContext(ctx, p.selectExecuted()).Scan(&p.Executed)
	})
	return p, err
}

// Contains refuses a replica with transactions that the primary lacks. Read the replica first, because the primary goes on writing.
func (p Peer) Contains(replica, executed string) error {
	has, err := gtid.ParseState(executed)
	if err != nil {
		return fmt.Errorf("the GTIDs of %s: %w", replica, err)
	}
	primary, err := gtid.ParseState(p.Executed)
	if err != nil {
		return fmt.Errorf("the GTIDs of %s: %w", p.Address, err)
	}
	errant := has.Minus(primary)
	if uuid := p.Variables["server_uuid"]; uuid != "" {
		errant = errant.Without(uuid) // MySQL sends a transaction before gtid_executed has it
	}
	if errant.Empty() {
		return nil
	}
	return fmt.Errorf("%s has the errant transactions %.200s, which the primary %s lacks: read them with %s, and save what you need. Then %s. "+
		"That is enough for statements without data, such as FLUSH. If they changed data, the comparison of rows asks for a rebuild",
		replica, errant, p.Address, p.pick("mariadb-binlog", "mysqlbinlog"), forgetting(errant))
}

// forgetting says how errant transactions stop counting as such.
func forgetting(errant gtid.Set) string {
	if errant.IsMySQL() {
		first := slices.Collect(errant.Ranges())[0]
		return fmt.Sprintf("run this on the primary, for each of them: SET gtid_next='%s'; BEGIN; COMMIT; SET gtid_next='AUTOMATIC'",
			gtid.Transaction(first.UUID, first.Tag, first.First))
	}
	return "run this on the replica: STOP REPLICA; RESET MASTER; CHANGE MASTER TO MASTER_USE_GTID=slave_pos; START REPLICA"
}

// Fits joins all reasons why the server cannot become a replica of the primary without losing data. others are the group's replicas.
func (f Facts) Fits(primary Peer, others []Peer) error {
	var all []error
	if f.Flavor() != primary.Flavor() || f.Empty() && !slices.Equal(f.release()[:2], primary.release()[:2]) {
		all = append(all, fmt.Errorf("this server has version %s, and the primary %s has %s: install the primary's major version",
			f.Variables["version"], primary.Address, primary.Variables["version"]))
	}
	switch {
	case f.Flavor() != primary.Flavor():
	case f.Empty():
		all = append(all, f.takesClone(primary))
	case len(f.Sources) == 0:
		all = append(all, fmt.Errorf("this server has other data (databases: %.200s; replicas: %d), and does not replicate from %s: "+
			"make it a GTID replica, join with an empty server, or give it a group of its own with --group", strings.Join(f.Databases, ", "), f.Replicas, primary.Address))
	case f.Sources[0].Running && f.Sources[0].ServerID != primary.Variables["server_id"]:
		all = append(all, f.unlike(append(others, primary)), f.Replicates(),
			fmt.Errorf("this server replicates from %s, and the group's primary is %s: point it at the primary, or check --group", f.Sources[0].Address, primary.Address))
	default:
		all = append(all, f.unlike(append(others, primary)), f.Replicates(), primary.Contains("this server", f.Executed))
	}
	return errors.Join(all...)
}

// unlike refuses the identity of another server.
func (f Facts) unlike(peers []Peer) error {
	var all []error
	for _, p := range peers {
		if id := f.Variables["server_id"]; id == p.Variables["server_id"] {
			all = append(all, fmt.Errorf("this server and %s both have server_id %s: give this one another in its option file, and restart it", p.Address, id))
		}
		if id := f.Variables["server_uuid"]; id != "" && id == p.Variables["server_uuid"] {
			all = append(all, fmt.Errorf("this server and %s both have server_uuid %s, as after a copy of the data directory: restart this one without the copied auto.cnf", p.Address, id))
		}
	}
	return errors.Join(all...)
}

// Replicates is the part of Fits that a server with a source shows alone.
func (f Facts) Replicates() error {
	var all []error
	if !f.Sources[0].Running {
		all = append(all, fmt.Errorf("this server's replication from %s does not run: SHOW REPLICA STATUS says why; repair it first", f.Sources[0].Address))
	}
	if !f.Sources[0].GTID {
		all = append(all, fmt.Errorf("this server replicates by file position: run STOP REPLICA; %s; START REPLICA",
			f.pick("CHANGE MASTER TO MASTER_USE_GTID=slave_pos", "CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=1")))
	}
	return errors.Join(all...)
}

func (f Facts) takesClone(primary Peer) error {
	var all []error
	for _, name := range []string{"innodb_page_size", "lower_case_table_names"} {
		if f.Variables[name] != primary.Variables[name] {
			all = append(all, fmt.Errorf("%s is %s here and %s on the primary %s, so a clone would not start: initialise this server with the primary's value",
				name, f.Variables[name], primary.Variables[name], primary.Address))
		}
	}
	if f.Executed != "" {
		all = append(all, fmt.Errorf("this server has no database, but its binary log has the transactions %.200s: if nobody needs them, run %s",
			f.Executed, f.pick("RESET MASTER", "RESET BINARY LOGS AND GTIDS (before 8.4: RESET MASTER)")))
	}
	return errors.Join(all...)
}
