package core

import (
	"context"
	"database/sql"
	"slices"
)

// VerifyUser is the account with which an agent reads the definitions and rows of its group's servers.
const VerifyUser = "zero_verify"

// VerifyGrants are the least privileges of VerifyUser. A server shows triggers only with TRIGGER, and MySQL events only with EVENT.
func VerifyGrants(f Flavor) []string {
	grants := []string{"SELECT", "LOCK TABLES", "SHOW VIEW", "TRIGGER"}
	if f == MySQL {
		grants = append(grants, "EVENT")
	}
	return grants
}

// VerifyAccounts calls write for each account of VerifyUser: those for the server's own agent, and the one for the other agents.
func VerifyAccounts(p InitParams, write func(account, password, require string)) error {
	password, err := derivePassword(p.AgentPassword, VerifyUser)
	if err != nil {
		return err
	}
	for _, host := range p.AgentHosts {
		write(Account(VerifyUser, host), password, "")
	}
	if !slices.Contains(p.AgentHosts, p.ReplicationHost) {
		write(Account(VerifyUser, p.ReplicationHost), password, RequireClause(p))
	}
	return nil
}

// DialVerify logs in as VerifyUser: to the agent's server as the agent does, and to another with the TLS of replication.
func DialVerify(ctx context.Context, s *Server, address string) (*sql.Conn, func(), error) {
	password := func() (string, error) {
		own, err := s.Cfg.Password()
		if err != nil {
			return "", err
		}
		return derivePassword(own, VerifyUser)
	}
	if address == s.Cfg.Address {
		return DialOwn(ctx, s, VerifyUser, password)
	}
	host, port, err := SplitAddress(address)
	if err != nil {
		return nil, nil, err
	}
	r, err := s.logInWithSourceTLS(ctx, host, port, VerifyUser, password)
	if err != nil {
		return nil, nil, err
	}
	if r.route.Failure != nil { // another server may have the name's last good address by now
		r.End()
		return nil, nil, r.route.Failure
	}
	return r.Conn, r.End, nil
}

// DialOwn opens a session on the agent's server outside the lanes, so that it delays no switch. The function ends it.
func DialOwn(ctx context.Context, s *Server, user string, password func() (string, error)) (*sql.Conn, func(), error) {
	connector, err := newConnector(dialConfig{
		address: s.Cfg.Address, socket: s.Cfg.Socket, user: user, password: password, tls: s.Cfg.TLS, timeout: s.Cfg.StatementTimeout, log: s.Cfg.Logger,
	})
	if err != nil {
		return nil, nil, err
	}
	r := &Remote{db: sql.OpenDB(connector)}
	if r.Session, err = s.Session(ctx, r.db); err != nil {
		_ = r.db.Close() // nothing is open
		return nil, nil, err
	}
	return r.Conn, r.End, nil
}
