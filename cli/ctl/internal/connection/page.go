package connection

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

// Rows per request, and the most rows that a list shows.
const (
	pageSize = 500
	MaxRows  = 100_000
)

// Pages reads a list to its end, or to limit rows (0: to the end). ask fills one
// page and returns its rows and the next cursor.
func Pages[T any](ctx context.Context, limit int, ask func(context.Context, api.Page) ([]T, string, error)) ([]T, error) {
	if limit <= 0 || limit > MaxRows {
		limit = MaxRows
	}
	rows := []T{}
	page := api.Page{Limit: min(pageSize, limit)}
	for {
		got, next, err := ask(ctx, page)
		if err != nil {
			return nil, err
		}
		rows = append(rows, got...)
		switch {
		case len(rows) >= limit:
			return rows[:limit], nil
		case next == "":
			return rows, nil
		case next == page.Cursor || len(got) == 0:
			return nil, fmt.Errorf("the list does not go on after %d rows: cursor %q came again", len(rows), next)
		}
		page.Cursor = next
	}
}
