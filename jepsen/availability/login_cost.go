package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	fewAccounts, manyAccounts = 100, 3000
	loginRounds               = 5
	// loginsApart is longer than a proxy trusts a server's answer about an account, so that each login asks again.
	loginsApart = 1100 * time.Millisecond
)

// measureLogins prints the primary's processor time for a login through a proxy, among few and among many accounts.
func (d *side) measureLogins(ctx context.Context) error {
	now, err := d.roles(ctx)
	if err != nil {
		return err
	}
	var costs []float64
	created := 0
	for _, accounts := range []int{fewAccounts, manyAccounts} {
		for ; created < accounts; created += fewAccounts {
			if err := d.do(ctx, now.primary, d.sqlScript(createTenants(created))); err != nil {
				return err
			}
		}
		if err := d.catchUp(ctx); err != nil {
			return err
		}
		cost, err := d.loginCost(ctx, now)
		if err != nil {
			return err
		}
		costs = append(costs, cost)
	}
	fmt.Printf("the primary's processor time for a login: %.1f ms with %d accounts, and %.1f ms with %d; ratio %.2f\n",
		costs[0], fewAccounts, costs[1], manyAccounts, costs[1]/costs[0])
	return nil
}

func tenant(i int) login { return login{fmt.Sprint("tenant", i), password} }

// createTenants creates fewAccounts accounts, from the number first on.
func createTenants(first int) string {
	var users []string
	for i := range fewAccounts {
		users = append(users, tenant(first+i).user)
	}
	identified := " IDENTIFIED BY '" + password + "'"
	return "CREATE USER " + strings.Join(users, identified+", ") + identified + "; GRANT ALL ON shop.* TO " + strings.Join(users, ", ")
}

// loginCost returns the milliseconds of the cheapest round, which has the least of the server's other work.
func (d *side) loginCost(ctx context.Context, now roles) (least float64, _ error) {
	cpu := counter{d.flavor, "cpu"}
	for round := range loginRounds {
		if err := sleep(ctx, loginsApart); err != nil {
			return 0, err
		}
		before, errBefore := d.read(ctx, now.primary)
		errLogins := d.logInTenants(ctx, now.replicas[0])
		after, errAfter := d.read(ctx, now.primary)
		if err := errors.Join(errBefore, errLogins, errAfter); err != nil {
			return 0, err
		}
		if cost := (after.values[cpu] - before.values[cpu]) / 1000 / fewAccounts; round == 0 || cost < least {
			least = cost
		}
	}
	return least, nil
}

func (d *side) logInTenants(ctx context.Context, host string) error {
	for i := range fewAccounts {
		connector, err := d.connector(tenant(i), host, d.port)
		if err != nil {
			return err
		}
		conn, err := connector.Connect(ctx)
		if err != nil {
			return fmt.Errorf("log in as %s: %w", tenant(i).user, err)
		}
		if err := conn.Close(); err != nil {
			return err
		}
	}
	return nil
}
