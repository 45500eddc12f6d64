package core

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// StopReceiving stops the IO thread, and so all acknowledgements, and returns the received position (R19). The SQL
// thread keeps running.
func (o *Roles) StopReceiving(ctx context.Context) (rec Received, err error) {
	err = o.s.Change(ctx, "stop receiving", func(c *Session) (err error) {
		if err = o.EndReceiving(ctx, c); err == nil {
			rec, err = o.steps.Received(ctx, c)
		}
		return err
	})
	return rec, err
}

// EndReceiving stops the IO thread of a replica, and confirms that.
func (o *Roles) EndReceiving(ctx context.Context, c *Session) error {
	if _, err := c.Replica(ctx); err != nil {
		return err
	}
	_, err := o.endReceiver(ctx, c)
	return err
}

// endReceiver is EndReceiving for a server that is known to be a replica. It returns the status afterwards.
func (o *Roles) endReceiver(ctx context.Context, c *Session) (*Replication, error) {
	if err := o.steps.StopReceiver(ctx, c); err != nil {
		return nil, err
	}
	r, err := c.Replica(ctx)
	if err == nil && r.ReceiverRuns() {
		err = fmt.Errorf("io thread is %q after it was stopped", r.IORunning)
	}
	return r, err
}

// Follow makes the server read-only, then a replica of src. It waits up to the statement timeout for the connection. A
// *ReplicationError explains a failure: the server retries ErrSourceUnreachable, while ErrErrant and ErrPurged need a
// rebuild.
//
// An applier that a person has stopped stays stopped, unless the source changes.
//
// Follow refuses with ErrWaitingForAck while commits wait, because turning the semi-sync source off would report them
// as safe. Such a server must be killed and restarted as a replica (R22).
func (o *Roles) Follow(ctx context.Context, src Source) (Following, error) {
	var f Following
	start := time.Now()
	err := o.s.Change(ctx, "following", func(c *Session) error {
		if done, err := o.unpark(ctx, c, src, &f); done || err != nil {
			return err
		}
		if err := o.leaveChannel(ctx, c); err != nil {
			return err
		}
		renews := o.s.StaleLogin.Load() && !src.Stopped
		err := o.steps.Follow(ctx, c, src, &f)
		keptLogin := o.s.Flavor() == MySQL && o.s.Stops.ApplierStoppedByHand() // its relay log forbids the change
		if err == nil && renews && !keptLogin {
			o.s.StaleLogin.Store(false)
		}
		return err
	})
	f.TotalMS = Milliseconds(time.Since(start))
	if err != nil && errors.Is(ctx.Err(), context.Canceled) { // the caller yielded to an order, or is stopping
		o.s.Log.Debug("following was given up", "source", src.Host, "port", src.Port, "error", err)
		return f, err
	}
	if err != nil {
		o.s.Log.Warn("following failed", "source", src.Host, "port", src.Port, "error", err)
		return f, err
	}
	if !f.Already {
		o.s.Log.Info("following", "source", src.Host, "port", src.Port, "demoted", f.Demoted, "ms", f.TotalMS)
	}
	return f, nil
}

// SourceOptions returns the options that name src and the replication account. word is MASTER or SOURCE, as the flavor
// spells its options. The result holds a password: keep it out of logs and errors.
func (s *Server) SourceOptions(src Source, word string, maxPassword int) ([]string, error) {
	if src.Host == "" || src.Port == 0 {
		return nil, fmt.Errorf("source %q port %d: host and port are needed", Clip(src.Host), src.Port)
	}
	if host, port, err := SplitAddress(s.Cfg.Address); err == nil && host == src.Host && port == src.Port {
		return nil, fmt.Errorf("%w: a server cannot follow itself", ErrSameServerID)
	}
	if s.Cfg.ReplicationUser == "" {
		return nil, errors.New("no replication account is configured")
	}
	password, err := s.Cfg.ReplicationPassword()
	if err != nil {
		return nil, fmt.Errorf("read password of %s: %w", s.Cfg.ReplicationUser, err)
	}
	var l Literals
	options := ChannelTarget{Host: src.Host, Port: src.Port, User: s.Cfg.ReplicationUser, Password: password}.login(word, maxPassword, &l)
	return options, l.Err
}

// TLSOptions returns the settings as options beside those of SourceOptions. q quotes a value.
func TLSOptions(t ReplicationTLS, word string, q func(what, v string, limit int) string) []string {
	set := []string{
		word + "_SSL=" + Bit(t.Enabled),
		word + "_SSL_CA=" + q("replication CA", t.CA, MaxPathLiteral),
		word + "_SSL_CERT=" + q("replication certificate", t.Cert, MaxPathLiteral),
		word + "_SSL_KEY=" + q("replication key", t.Key, MaxPathLiteral),
		word + "_SSL_VERIFY_SERVER_CERT=" + Bit(t.Verify),
		word + "_SSL_CAPATH=" + q("replication CA directory", t.CAPath, MaxPathLiteral),
		word + "_SSL_CIPHER=" + q("replication ciphers", t.Cipher, MaxPathLiteral),
	}
	if t.CRL != "" || t.CRLPath != "" { // never cleared, because ParseTLS may not see them
		set = append(set, word+"_SSL_CRL="+q("revocation list", t.CRL, MaxPathLiteral),
			word+"_SSL_CRLPATH="+q("revocation directory", t.CRLPath, MaxPathLiteral))
	}
	return set
}

// ParseTLS reads a row of the replica status, whose columns begin with word. Without TLS the other options have no effect.
func ParseTLS(row Record, word string) ReplicationTLS {
	if row[word+"_SSL_Allowed"] != "Yes" {
		return ReplicationTLS{}
	}
	t := ReplicationTLS{
		Enabled: true, Verify: row[word+"_SSL_Verify_Server_Cert"] == "Yes",
		CA: row[word+"_SSL_CA_File"], CAPath: row[word+"_SSL_CA_Path"],
		Cert: row[word+"_SSL_Cert"], Key: row[word+"_SSL_Key"], Cipher: row[word+"_SSL_Cipher"],
		CRL: row[word+"_SSL_Crl"], CRLPath: row[word+"_SSL_Crlpath"],
	}
	if t.CRL == t.CA && t.CRLPath == t.CAPath { // some releases show the authorities in these two columns
		t.CRL, t.CRLPath = "", ""
	}
	return t
}

// RefuseFilters returns ErrFiltered if the server has filters.
func (s *Server) RefuseFilters(filters map[string]string) error {
	if len(filters) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s has the filters %s", ErrFiltered, s.Cfg.Address, strings.Join(slices.Sorted(maps.Keys(filters)), ", "))
}
