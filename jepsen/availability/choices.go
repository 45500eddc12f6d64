package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	// tickEvent counts in the table of the same name.
	tickEvent = "ticks"
	// takesEffect bounds how long a proxy or a returned server may lack a choice.
	takesEffect = 20 * time.Second
)

type login struct{ user, password string }

// choices are what the operator has last chosen, and the rows that commands have shown to clients.
type choices struct {
	settings map[string]int  // of the servers
	keys     map[string]int  // of zero's configuration
	logins   map[login]bool  // whether it works
	events   map[string]bool // whether it is enabled
	seen     map[string]int  // numbers of rows, by what follows FROM

	hasMemoryTable bool
}

func newChoices() *choices {
	return &choices{settings: map[string]int{}, keys: map[string]int{}, logins: map[login]bool{}, events: map[string]bool{}, seen: map[string]int{}}
}

// choose records a value once its command has completed. After a failure, either value may be in force.
func choose[K comparable, V any](chosen map[K]V, key K, value V, command func() error) error {
	delete(chosen, key)
	err := command()
	if err == nil {
		chosen[key] = value
	}
	return err
}

// checkChoices compares the fleet with the choices.
func (l *life) checkChoices(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, takesEffect)
	defer cancel()
	return each([]func(context.Context) error{l.checkSettings, l.checkLogins, l.checkEvent}, func(check func(context.Context) error) error {
		return testkit.Poll(ctx, lookEvery, func(context.Context) error { return check(ctx) })
	})
}

func (l *life) checkSettings(ctx context.Context) error {
	for name, want := range l.chosen.settings {
		for _, host := range l.servers {
			if has, err := l.valueOn(ctx, host, "SELECT @@GLOBAL."+name); err != nil || has != fmt.Sprint(want) {
				return errors.Join(fmt.Errorf("%s has %s=%s, and the operator chose %d", host, name, has, want), err)
			}
		}
	}
	for key, want := range l.chosen.keys {
		if shown, err := l.lab.Run(ctx, l.hosts[0], "zeroctl config show"); err != nil || !strings.Contains(shown, fmt.Sprintf("%s: %d\n", key, want)) {
			return errors.Join(fmt.Errorf("the configuration lacks %s: %d", key, want), err)
		}
	}
	return nil
}

func (l *life) checkLogins(ctx context.Context) error {
	const accessDenied = 1045
	ports := []string{l.port, readerPort}
	for who, works := range l.chosen.logins {
		for i, host := range l.hosts {
			err := l.session(ctx, who, host, ports[i%len(ports)], func(ctx context.Context, db *sql.DB) error {
				_, err := db.ExecContext(ctx, "SELECT id FROM t1")
				return err
			})
			refusal, _ := errors.AsType[*mysql.MySQLError](err)
			if denied := refusal != nil && refusal.Number == accessDenied; works && err != nil || !works && !denied {
				return fmt.Errorf("the login %v should work: %t; the proxy of %s answers: %v", who, works, host, err)
			}
		}
		if !works { // more failed logins would make the proxies hold this client back
			delete(l.chosen.logins, who)
		}
	}
	return nil
}

func (l *life) checkEvent(ctx context.Context) error {
	enabled, known := l.chosen.events[tickEvent]
	if !known {
		return nil
	}
	now, err := l.roles(ctx)
	if err != nil {
		return err
	}
	// The event writes the time every second. One that was disabled on another server has a replica's word for that.
	has, err := l.valueOn(ctx, now.primary, "SELECT CONCAT(SUBSTRING_INDEX(STATUS, '_', -1), ', ', IF(UNIX_TIMESTAMP() - at < 4, 'runs', 'does not run')) FROM information_schema.EVENTS, "+tickEvent)
	want := "DISABLED, does not run"
	if enabled {
		want = "ENABLED, runs"
	}
	if err != nil || has != want {
		return errors.Join(fmt.Errorf("the event on the primary %s is %q, want %q", now.primary, has, want), err)
	}
	return nil
}
