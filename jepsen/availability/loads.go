package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	stormClients     = 2 * connections
	stormSession     = 250 * time.Millisecond // a client's stay, or its pause after a refusal
	statementTimeout = 3 * time.Minute
)

// stormOfLogins lets further clients log in again and again. Their refusals are not the application's errors.
func (k *strike) stormOfLogins(ctx context.Context) error {
	storm, cancel := context.WithTimeout(ctx, k.trouble.length)
	defer cancel()
	var tried, served atomic.Int64
	var clients sync.WaitGroup
	for i := range stormClients {
		clients.Go(func() {
			for storm.Err() == nil {
				tried.Add(1)
				if visitBriefly(storm, k.app.connectors[i%len(k.app.connectors)]) {
					served.Add(1)
				}
			}
		})
	}
	clients.Wait()
	k.cost.note("%d of %d further logins were served", served.Load(), tried.Load())
	return ctx.Err()
}

// visitBriefly sends a query, because a proxy may connect to the server only then.
func visitBriefly(ctx context.Context, connector driver.Connector) (served bool) {
	db := sql.OpenDB(connector)
	defer db.Close()
	_, err := db.ExecContext(ctx, "SELECT id FROM t1")
	_ = sleep(ctx, stormSession) // the storm's end only shortens the stay
	return err == nil
}

func (k *strike) largeTransaction(ctx context.Context) error {
	return k.statements(ctx, "UPDATE bulk SET n = n + 1")
}

// longAlter computes a costly column, so that a small table keeps the primary and then each replica's applier busy.
func (k *strike) longAlter(ctx context.Context) error {
	column := fmt.Sprint("digest", time.Now().Unix()) // an interrupted trouble may have left its column
	return k.statements(ctx,
		"ALTER TABLE bulk ADD "+column+" CHAR(128) AS (SHA2(REPEAT(pad, 10), 512)) STORED, ALGORITHM=COPY",
		"ALTER TABLE bulk DROP "+column)
}

// statements runs as the application. A failure is a cost in the fleet. On the plain server it is a fault of this program.
func (k *strike) statements(ctx context.Context, list ...string) error {
	for _, statement := range list {
		err := k.app.exec(ctx, statementTimeout, 0, statement)
		if err != nil && !k.zero {
			return fmt.Errorf("%s: %w", statement, err)
		}
		if err != nil {
			k.cost.Errors++
			k.cost.Aborted++
			k.cost.note("%s: %v", statement, err)
			break
		}
	}
	k.cost.note("the statements took %.1f s", time.Since(k.began).Seconds())
	return nil
}
