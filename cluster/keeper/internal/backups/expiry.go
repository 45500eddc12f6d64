package backups

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// countExpiry asks one agent after the other, because all have the same repository.
func (p *Policies) countExpiry(ctx context.Context, c *rpc.Request[api.BackupPolicy]) (count api.ExpiryCount, _ error) {
	g, order, err := p.proposed(ctx, c.Body)
	if err != nil {
		return count, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*orderTimeout)
	defer cancel()
	var problems []string
	for _, address := range g.Datasources {
		problem := p.absent(address)
		if problem == "" {
			err := p.env.Agents.Order(ctx, address, api.CountExpiry, order, &count)
			if err == nil {
				return count, nil
			}
			problem = err.Error()
			if code, _ := api.CodeOf(err); code == api.UnknownRequest {
				problem = "its agent is too old to count them"
			}
		}
		problems = append(problems, address+": "+problem)
	}
	return count, api.Errorf(api.TaskRefused, "%.1000s", strings.Join(problems, "; "))
}
