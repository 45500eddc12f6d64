package ownaccounts

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/sqlconn"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// grantTables have the columns User and Host. The first has the accounts themselves.
var grantTables = map[mysql.Flavor][]string{
	mysql.MariaDB: {"global_priv", "db", "tables_priv", "columns_priv", "procs_priv", "proxies_priv", "roles_mapping"},
	mysql.MySQL:   {"user", "global_grants", "db", "tables_priv", "columns_priv", "procs_priv", "proxies_priv"},
}

// keyColumns make up the primary keys of those tables.
var keyColumns = []string{"Host", "User", "HOST", "USER", "PRIV", "Db", "Table_name", "Column_name", "Routine_name", "Routine_type", "Proxied_host", "Proxied_user", "Role"}

type account struct {
	User string `json:"user"`
	Host string `json:"host"`
}

func (a account) String() string {
	return "'" + strings.ReplaceAll(a.User, "'", "''") + "'@'" + strings.ReplaceAll(a.Host, "'", "''") + "'"
}

// grantRow is a row of a grant table. It may hold a password's hash.
type grantRow struct {
	Account account `json:"account"`
	Table   string  `json:"table"`
	Key     string  `json:"key"`    // for WHERE
	Values  string  `json:"values"` // for SET
}

func literal(text string) string { return fmt.Sprintf("_utf8mb4 X'%x'", text) }

// owns reports whether an account is kept. The administrator's name at another host may be an application's.
func (k *Restorer) owns(a account) bool {
	return a.Host != "" && (slices.Contains(k.cfg.Users, a.User) || a == account{k.admin.User, k.admin.Host})
}

// repairRole is kept too, with the kept accounts' membership. The administrator's kept row lacks the privilege that lies there.
var repairRole = account{User: accounts.RepairRole}

// read returns the rows of the kept accounts, in a fixed order.
func (k *Restorer) read(ctx context.Context) (all []grantRow, _ error) {
	users := literal(k.admin.User) + ", " + literal(accounts.RepairRole)
	for _, user := range k.cfg.Users {
		users += ", " + literal(user)
	}
	for _, table := range grantTables[k.admin.Flavor] {
		rows, err := readTable(ctx, k.admin.Conn, table, users)
		if err != nil {
			return nil, fmt.Errorf("read mysql.%s: %w", table, err)
		}
		slices.SortFunc(rows, func(a, b grantRow) int { return strings.Compare(a.Key, b.Key) })
		all = append(all, rows...)
	}
	return slices.DeleteFunc(all, func(r grantRow) bool { return !k.owns(r.Account) && r.Account != repairRole }), nil
}

func readTable(ctx context.Context, conn *sql.Conn, table, users string) (list []grantRow, _ error) {
	query := "SELECT * FROM mysql." + table + " WHERE User IN (" + users + ")"
	if table == "roles_mapping" {
		query += " AND Role = " + literal(accounts.RepairRole)
	}
	rows, err := conn.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	err = sqlconn.Each(rows, func(columns []string, values []sql.RawBytes) error {
		list = append(list, rowOf(table, columns, values))
		return nil
	})
	return list, err
}

func rowOf(table string, columns []string, values []sql.RawBytes) grantRow {
	r := grantRow{Table: table}
	var key, all []string
	for i, column := range columns {
		value := "NULL"
		if values[i] != nil {
			value = literal(string(values[i]))
		}
		pair := sqlquote.Name(column) + "=" + value
		all = append(all, pair)
		if slices.Contains(keyColumns, column) {
			key = append(key, pair)
		}
		switch strings.ToLower(column) {
		case "user":
			r.Account.User = string(values[i])
		case "host":
			r.Account.Host = string(values[i])
		}
	}
	r.Key, r.Values = strings.Join(key, " AND "), strings.Join(all, ", ")
	return r
}

// changes returns the statements that turn the rows now into want, and the accounts concerned. No wanted row is ever absent
// in between, because MariaDB's grant tables have no transactions.
func changes(now, want []grantRow) (statements, accounts []string) {
	for _, r := range now {
		if !slices.ContainsFunc(want, func(w grantRow) bool { return w.Table == r.Table && w.Key == r.Key }) {
			statements, accounts = append(statements, "DELETE FROM mysql."+r.Table+" WHERE "+r.Key), append(accounts, r.Account.String())
		}
	}
	for _, r := range want {
		if !slices.Contains(now, r) {
			statements, accounts = append(statements, "REPLACE INTO mysql."+r.Table+" SET "+r.Values), append(accounts, r.Account.String())
		}
	}
	slices.Sort(accounts)
	return slices.Concat([]string{"BEGIN"}, statements, []string{"COMMIT", "FLUSH LOCAL PRIVILEGES"}), slices.Compact(accounts)
}
