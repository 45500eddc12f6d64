package monitor

import (
	"errors"
	"net"
	"time"

	"github.com/zerokeeper/zero/transport/zabbix"
)

// fetchConfig asks the server for the configuration, as an active proxy.
func (r *Reporter) fetchConfig(conn net.Conn) (time.Duration, error) {
	version, revision := r.dialect.current()
	request := &zabbix.Message{Request: zabbix.ProxyConfig, Host: r.cfg.Name, Version: version}
	if version != version60+".0" {
		request.Session, request.ConfigRevision = r.outbox.session, &revision
	}
	if err := r.limits.Send(conn, zabbix.Compressed, request); err != nil {
		return 0, err
	}
	frame, err := r.limits.Receive(conn)
	if err != nil {
		return 0, err
	}
	defer frame.Release()
	answer, err := zabbix.Parse(frame.Body)
	switch {
	case err != nil:
		return 0, err
	case answer.Response == zabbix.Failed:
		if r.dialect.heard(answer.Version) { // the next request has the right version, but must not spin between two servers
			return reportInterval, nil
		}
		return 0, refusal{answer}
	case request.ConfigRevision == nil || answer.BareTables:
		return r.cfg.Refresh, r.configure60(frame.Body)
	}
	current, err := r.configure70(answer, revision)
	if !current {
		return 0, err
	}
	return r.cfg.Refresh, nil
}

// takeConfig answers a server that offers the configuration to a passive proxy.
// A 6.0 server sends the tables at once. A 7.0 server first asks for the proxy's revision.
func (r *Reporter) takeConfig(conn net.Conn, asked *zabbix.Message) (err error) {
	if asked.Data != nil {
		err = r.configure60(asked.Data)
	} else {
		r.dialect.heard(version70)
		version, revision := r.dialect.current()
		err = r.converse(conn, &zabbix.Message{Version: version, Session: r.outbox.session, ConfigRevision: &revision}, func(update *zabbix.Message) error {
			_, err := r.configure70(update, revision)
			return err
		})
	}
	r.configuring.set(err)
	answer := &zabbix.Message{Response: zabbix.Success, Version: r.dialect.version()}
	if err != nil {
		answer.Response, answer.Info = zabbix.Failed, err.Error()
	}
	return r.limits.Send(conn, zabbix.Compressed, answer)
}

// converse sends a message, and gives the answer to use. The answer's Data is valid only during that call.
func (r *Reporter) converse(conn net.Conn, m *zabbix.Message, use func(*zabbix.Message) error) error {
	if err := r.limits.Send(conn, zabbix.Compressed, m); err != nil {
		return err
	}
	frame, err := r.limits.Receive(conn)
	if err != nil {
		return err
	}
	defer frame.Release()
	answer, err := zabbix.Parse(frame.Body)
	if err != nil {
		return err
	}
	return use(answer)
}

func (r *Reporter) configure60(tables []byte) error {
	if err := r.follow(tables); err != nil {
		return err
	}
	r.dialect.heard(version60)
	r.dialect.configured(0)
	return nil
}

// configure70 takes a 7.0 server's answer to a revision, and reports whether the plan is current.
// The Reporter keeps no tables, because they hold passwords. After an increment it therefore asks for a whole configuration.
func (r *Reporter) configure70(update *zabbix.Message, asked uint64) (current bool, err error) {
	revision := asked
	if update.ConfigRevision != nil {
		revision = *update.ConfigRevision
	}
	switch {
	case update.Response == zabbix.Failed:
		return false, refusal{update}
	case update.FullSync != 0:
		if err := r.follow(update.Data); err != nil {
			return false, err
		}
	case asked == 0:
		return false, errors.New("the server did not send the whole configuration")
	case update.Changes():
		r.dialect.configured(0)
		return false, nil
	}
	r.dialect.configured(revision)
	return true, nil
}

// follow applies the server's configuration tables.
func (r *Reporter) follow(tables []byte) error {
	p, err := parsePlan(tables)
	if err != nil {
		return err
	}
	r.saving.set(p.save(r.cfg.Dir))
	r.collector.follow(p)
	return nil
}
