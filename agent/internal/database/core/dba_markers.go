package core

import (
	"context"

	"github.com/zerokeeper/zero/transport/markers"
)

// prepareReplay creates and grants the user's table of markers. It replaces a table that somebody has altered, because its rows
// prove nothing.
func (c accountChange) prepareReplay(ctx context.Context, hosts []string) error {
	problem, err := c.checkMarkers(ctx)
	if err != nil {
		return err
	}
	statements := markers.Grants(c.User, hosts...)
	if problem == markers.NotInnoDB || problem == markers.Altered {
		statements = append(statements, markers.Drop(c.User)...)
	}
	return c.writeAll(ctx, "create "+markers.Table(c.User), append(statements, markers.Objects(c.User)...))
}

// dropMarkers logs nothing for a user without a table.
func (c accountChange) dropMarkers(ctx context.Context) error {
	if problem, err := c.checkMarkers(ctx); err != nil || problem == markers.Missing {
		return err
	}
	return c.writeAll(ctx, "drop "+markers.Table(c.User), markers.Drop(c.User))
}

func (c accountChange) checkMarkers(ctx context.Context) (markers.Problem, error) {
	return markers.CheckTable(func(query string) (string, error) {
		rows, err := c.Query(ctx, "examine "+markers.Table(c.User), "SELECT ("+query+") AS answer")
		if err != nil || len(rows) == 0 {
			return "", err
		}
		return rows[0]["answer"], nil
	}, c.User)
}

func (c accountChange) writeAll(ctx context.Context, what string, statements []string) error {
	for _, statement := range statements {
		if err := c.write(ctx, what, statement); err != nil {
			return err
		}
	}
	return nil
}
