package exchange

import (
	"cmp"
	"context"
	"fmt"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// maxConfigInfo keeps a refusal below 128 bytes. A proxy reads any longer answer as a configuration.
const maxConfigInfo = 88

// serveProxy answers an active proxy. It returns an answer with an error too.
func (s *Server) serveProxy(ctx context.Context, from caller, m *zabbix.Message) (any, error) {
	answer, err := s.answerProxy(ctx, from, m)
	if err == nil {
		s.contacts.served(m.Host, from.String(), m.Request, m)
		return answer, nil
	}
	s.contacts.trouble(m.Host, from, err)
	failed := failure(err)
	if m.Request == zabbix.ProxyConfig {
		failed.Info = printable(failed.Info, maxConfigInfo)
	}
	if m.Request == zabbix.ProxyData && !refused(err) && s.cfg.History.Accepting() != nil {
		failed.Upload = zabbix.UploadDisabled
	}
	return failed, err
}

func (s *Server) answerProxy(ctx context.Context, from caller, m *zabbix.Message) (any, error) {
	if m.Request == zabbix.ProxyConfig {
		return s.answerConfig(ctx, from, m)
	}
	p, err := s.identify(ctx, from, m.Host)
	if err != nil {
		return nil, err
	}
	answer := &zabbix.Message{Response: zabbix.Success}
	if m.Request == zabbix.ProxyHeartbeat {
		return answer, nil
	}
	if err := s.take(ctx, p.Name, m); err != nil {
		return nil, err
	}
	answer.Upload = zabbix.UploadEnabled
	if s.paused(p.Name) {
		answer.Upload = zabbix.UploadDisabled
	}
	answer.Tasks = s.tasksFor(ctx, p.Name, parseVersion(m.Version))
	return answer, nil
}

func (s *Server) identify(ctx context.Context, from caller, name string) (*fsm.MonitorProxy, error) {
	if p, err := from.proxy(s.cfg.Cluster.State(), name); err == nil {
		return p, nil
	}
	state, err := s.fresh.read(ctx)
	if err != nil {
		return nil, err
	}
	return from.proxy(state, name)
}

// answerConfig waits for an election to end, because a proxy's next request may be an hour away.
func (s *Server) answerConfig(ctx context.Context, from caller, m *zabbix.Message) (any, error) {
	state, err := s.fresh.await(ctx, electionTicks*s.tick)
	if err != nil {
		return nil, err
	}
	p, err := from.proxy(state, m.Host)
	if err != nil {
		return nil, err
	}
	v := cmp.Or(parseVersion(m.Version), version60)
	s.unserved.note(p.Name, v)
	if v == version70 {
		return s.update(ctx, state, p, m.ConfigRevision)
	}
	return s.configuration(ctx, state, p, v)
}

// paused reports whether a proxy must hold back its values, and tells the operator why.
func (s *Server) paused(proxy string) bool {
	err := s.cfg.History.Accepting()
	if err != nil {
		s.contacts.trouble(proxy, caller{}, fmt.Errorf("uploads are paused: %w", err))
	}
	return err != nil
}
