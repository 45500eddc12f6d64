package main

import (
	"context"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-sql-driver/mysql"
)

// patience bounds the whole script.
const patience = 2 * time.Minute

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	part := checks
	if os.Getenv("MIRROR_PART") == "pool" {
		part = pool
	}
	if err := part(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "gosql:", err)
		os.Exit(1)
	}
	say("end", nil)
}

func say(check string, value any) {
	line, err := json.Marshal(map[string]any{"check": check, "value": value})
	if err != nil {
		panic(err) // plain returns only JSON values
	}
	fmt.Println(string(line))
}

// plain keeps the type of a value in JSON.
func plain(value any) any {
	switch v := value.(type) {
	case []byte:
		if utf8.Valid(v) {
			return "bytes " + string(v)
		}
		return "bytes " + hex.EncodeToString(v)
	case nil, string:
		return v
	default:
		return fmt.Sprintf("%T %v", v, v)
	}
}

type refused struct {
	Error string `json:"error"`
}

func failure(err error) refused {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return refused{fmt.Sprintf("%d %s %s", e.Number, e.SQLState[:], e.Message)}
	}
	return refused{err.Error()}
}

// open makes a pool. change alters the defaults.
func open(change func(*mysql.Config)) *sql.DB {
	cfg := mysql.NewConfig()
	cfg.Net, cfg.Addr = "tcp", os.Getenv("MIRROR_HOST")+":"+os.Getenv("MIRROR_PORT")
	cfg.User, cfg.Passwd, cfg.DBName = os.Getenv("MIRROR_USER"), os.Getenv("MIRROR_PASSWORD"), os.Getenv("MIRROR_DATABASE")
	if change != nil {
		change(cfg)
	}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		panic(err) // the settings are this script's own
	}
	return sql.OpenDB(connector)
}

// results are all results of a query, with the columns of each.
func results(rows *sql.Rows, err error) any {
	if err != nil {
		return failure(err)
	}
	defer rows.Close()
	var all []any
	for more := true; more; more = rows.NextResultSet() {
		types, err := rows.ColumnTypes()
		if err != nil {
			return failure(err)
		}
		var columns, lines []any
		for _, t := range types {
			length, sized := t.Length()
			precision, scale, decimal := t.DecimalSize()
			nullable, known := t.Nullable()
			columns = append(columns, fmt.Sprint(t.Name(), " ", t.DatabaseTypeName(), " ", t.ScanType(), length, sized, precision, scale, decimal, nullable, known))
		}
		for rows.Next() {
			line, into := make([]any, len(types)), make([]any, len(types))
			for i := range line {
				into[i] = &line[i]
			}
			if err := rows.Scan(into...); err != nil {
				return failure(err)
			}
			for i := range line {
				line[i] = plain(line[i])
			}
			lines = append(lines, line)
		}
		all = append(all, columns, lines)
	}
	if err := rows.Err(); err != nil {
		return []any{all, failure(err)}
	}
	return all
}

// run uses Exec for statements without rows, as applications do, and returns their counts.
func run(ctx context.Context, c *sql.Conn, text string, values ...any) any {
	switch word, _, _ := strings.Cut(text, " "); word {
	case "INSERT", "UPDATE", "DELETE", "REPLACE":
		if strings.Contains(text, "RETURNING") {
			break
		}
		result, err := c.ExecContext(ctx, text, values...)
		if err != nil {
			return failure(err)
		}
		affected, _ := result.RowsAffected() // this driver returns no error here
		id, _ := result.LastInsertId()
		return []int64{affected, id}
	}
	return results(c.QueryContext(ctx, text, values...))
}

// prepared does the same with a statement that is prepared on the server.
func prepared(ctx context.Context, c *sql.Conn, text string, values ...any) any {
	s, err := c.PrepareContext(ctx, text)
	if err != nil {
		return failure(err)
	}
	defer s.Close()
	return results(s.QueryContext(ctx, values...))
}
