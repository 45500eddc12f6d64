package tunnels

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// ServiceCommand is "zeroctl service".
func ServiceCommand(a *app.App) *cobra.Command {
	return command.Parent("service", "The services of the traffic proxy",
		serviceListCommand(a), serviceShowCommand(a), servicePutCommand(a), serviceDeleteCommand(a), serviceDialCommand(a),
		command.Parent("token", "The tokens of a service", tokenAddCommand(a), tokenRevokeCommand(a)))
}

func serviceListCommand(a *app.App) *cobra.Command {
	return command.ConsistencyFlag(a, &cobra.Command{
		Use: "list", Short: "List the services", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			services, err := listServices(cmd.Context(), a, "")
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"services": services}, Text: func(t *text.Writer) { serviceTable(t, services) }})
		},
	})
}

func serviceShowCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show a service's hosts, limits and tokens", Args: command.OneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := readService(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"service": s}, Text: func(t *text.Writer) { serviceText(t, s) }})
		},
	}
	complete.Arg(a, cmd, serviceNames)
	return command.ConsistencyFlag(a, cmd)
}

func serviceDeleteCommand(a *app.App) *cobra.Command {
	return command.ByName(a, "delete NAME", "Delete a service and cut its connections", serviceNames, "service", "deleted",
		api.ServiceDelete, func(name string) any { return api.ServiceRequest{Name: name} })
}

// listServices lists one service, or all services if name is empty.
func listServices(ctx context.Context, a *app.App, name string) ([]*api.Service, error) {
	return connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]*api.Service, string, error) {
		var list api.ServiceListAnswer
		err := a.Conn.Read(ctx, api.ServiceList, api.ServiceListRequest{Name: name, Page: page}, &list)
		return list.Services, list.Next, err
	})
}

func readService(ctx context.Context, a *app.App, name string) (*api.Service, error) {
	found, err := listServices(ctx, a, name)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, api.Errorf(api.KeyMissing, "there is no service %q", name)
	}
	return found[0], nil
}

func serviceNames(ctx context.Context, a *app.App) ([]string, error) {
	services, err := listServices(ctx, a, "")
	return lists.Map(services, func(s *api.Service) string { return s.Name }), err
}

func serviceTable(t *text.Writer, services []*api.Service) {
	t.Table([]string{"NAME", "STATUS", "TOKENS", "HOSTS"}, lists.Map(services, func(s *api.Service) []any {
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
func validTokens(s *api.Service) text.Cell {
	var ids []string
	for _, token := range s.Tokens {
		if !token.Revoked {
			ids = append(ids, token.ID)
		}
	}
	switch {
	case s.Open:
		return text.Cell{Text: "unchecked: admits everybody", Style: text.Bad}
	case len(ids) == 0:
		return text.Cell{Text: "none: admits nobody", Style: text.Bad}
	}
	return text.Cell{Text: strings.Join(ids, ",")}
}

func hostsText(hosts []api.ServiceHost) string {
	return strings.Join(lists.Map(hosts, func(h api.ServiceHost) string { return h.Field + "=" + net.JoinHostPort(h.Host, h.Service) }), " ")
}

func serviceText(t *text.Writer, s *api.Service) {
	t.Fields("service", s.Name, "status", serviceStatus(s), "hosts", hostsText(s.Hosts), "tokens", validTokens(s).Text,
		"allow from", strings.Join(s.Allow, ","),
		"proxy protocol", unlessZero(s.ProxyProtocol),
		"max connections", unlessZero(s.MaxConnections),
		"bytes a second", unlessZero(s.BytesPerSecond),
		"idle timeout", unlessZero(time.Duration(s.IdleTimeoutMs)*time.Millisecond),
		"half-close timeout", unlessZero(time.Duration(s.HalfCloseTimeoutMs)*time.Millisecond),
		"changed", text.Clock(s.Updated)+" by "+s.By)
	if len(s.Tokens) == 0 {
		return
	}
	t.Title("TOKENS")
	t.Table([]string{"ID", "CREATED", "REVOKED", "CUT"}, lists.Map(s.Tokens, func(k api.ServiceToken) []any {
		return []any{k.ID, text.Clock(k.Created), text.YesNo(k.Revoked), text.YesNo(k.Cut)}
	}))
}

// unlessZero prints a setting. Zero gives "", which Fields leaves out.
func unlessZero[T ~int | ~int64 | ~uint64](v T) string {
	if v == 0 {
		return ""
	}
	return fmt.Sprint(v)
}
