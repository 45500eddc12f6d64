package ctl

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// serviceCommand is "zeroctl service".
func (a *app) serviceCommand() *cobra.Command {
	return group("service", "The services of the traffic proxy",
		a.serviceListCommand(), a.serviceShowCommand(), a.servicePutCommand(), a.serviceDeleteCommand(), a.serviceDialCommand(),
		group("token", "The tokens of a service", a.tokenAddCommand(), a.tokenRevokeCommand()))
}

func (a *app) serviceListCommand() *cobra.Command {
	return a.consistencyFlag(&cobra.Command{
		Use: "list", Short: "List the services", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			services, err := a.services(cmd.Context(), "")
			if err != nil {
				return err
			}
			return a.answer(output{JSON: map[string]any{"services": services}, Text: func(t *text) { serviceTable(t, services) }})
		},
	})
}

func (a *app) serviceShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show a service's hosts, limits and tokens", Args: oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := a.service(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return a.answer(output{JSON: map[string]any{"service": s}, Text: func(t *text) { serviceText(t, s) }})
		},
	}
	a.completeArg(cmd, a.serviceNames)
	return a.consistencyFlag(cmd)
}

func (a *app) serviceDeleteCommand() *cobra.Command {
	return a.nameCommand("delete NAME", "Delete a service and cut its connections", a.serviceNames, "service", "deleted",
		api.ServiceDelete, func(name string) any { return api.ServiceRequest{Name: name} })
}

// services lists one service, or all services if name is empty.
func (a *app) services(ctx context.Context, name string) ([]*api.Service, error) {
	return pages(ctx, 0, func(ctx context.Context, page api.Page) ([]*api.Service, string, error) {
		var list api.ServiceListAnswer
		err := a.read(ctx, api.ServiceList, api.ServiceListRequest{Name: name, Page: page}, &list)
		return list.Services, list.Next, err
	})
}

func (a *app) service(ctx context.Context, name string) (*api.Service, error) {
	found, err := a.services(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, api.Errorf(api.KeyMissing, "there is no service %q", name)
	}
	return found[0], nil
}

func (a *app) serviceNames(ctx context.Context) ([]string, error) {
	services, err := a.services(ctx, "")
	return each(services, func(s *api.Service) string { return s.Name }), err
}

func serviceTable(t *text, services []*api.Service) {
	t.Table([]string{"NAME", "STATUS", "TOKENS", "HOSTS"}, each(services, func(s *api.Service) []any {
		return []any{s.Name, serviceStatus(s), validTokens(s), hostsText(s.Hosts)}
	}))
}

func serviceStatus(s *api.Service) string {
	if s.Draining {
		return "draining"
	}
	return "serving"
}

// validTokens names the tokens that admit a connection.
func validTokens(s *api.Service) cell {
	var ids []string
	for _, token := range s.Tokens {
		if !token.Revoked {
			ids = append(ids, token.ID)
		}
	}
	switch {
	case s.Open:
		return cell{"unchecked: admits everybody", bad}
	case len(ids) == 0:
		return cell{"none: admits nobody", bad}
	}
	return cell{text: strings.Join(ids, ",")}
}

func hostsText(hosts []api.ServiceHost) string {
	return strings.Join(each(hosts, func(h api.ServiceHost) string { return h.Field + "=" + net.JoinHostPort(h.Host, h.Service) }), " ")
}

func serviceText(t *text, s *api.Service) {
	t.Fields("service", s.Name, "status", serviceStatus(s), "hosts", hostsText(s.Hosts), "tokens", validTokens(s).text,
		"allow from", strings.Join(s.Allow, ","),
		"proxy protocol", unlessZero(s.ProxyProtocol),
		"max connections", unlessZero(s.MaxConnections),
		"bytes a second", unlessZero(s.BytesPerSecond),
		"idle timeout", unlessZero(time.Duration(s.IdleTimeoutMs)*time.Millisecond),
		"half-close timeout", unlessZero(time.Duration(s.HalfCloseTimeoutMs)*time.Millisecond),
		"changed", clock(s.Updated)+" by "+s.By)
	if len(s.Tokens) == 0 {
		return
	}
	t.Title("TOKENS")
	t.Table([]string{"ID", "CREATED", "REVOKED", "CUT"}, each(s.Tokens, func(k api.ServiceToken) []any {
		return []any{k.ID, clock(k.Created), yesNo(k.Revoked), yesNo(k.Cut)}
	}))
}

// unlessZero prints a setting. Zero gives "", which Fields leaves out.
func unlessZero[T ~int | ~int64 | ~uint64](v T) string {
	if v == 0 {
		return ""
	}
	return fmt.Sprint(v)
}
