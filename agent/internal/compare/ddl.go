package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var errChanging = errors.New("DDL kept changing it during the comparison")

var (
	ddlWord      = regexp.MustCompile(`(?i)\b(create|alter|drop|rename|truncate|optimize|repair)\b`)
	databaseWord = regexp.MustCompile(`\b(database|schema)\b`)
	dmlStart     = regexp.MustCompile(`(?i)^\s*(select|insert|update|delete|replace|show)\b`)
	asciiWord    = regexp.MustCompile(`^\w+$`)
)

// ddlPeriod collects the DDL that the primary runs during a period. A statement that overlaps the period runs at its start, runs at its
// end, or is logged between them. No lock could do this, because none keeps an absent object absent.
type ddlPeriod struct {
	*server    // with the agent's account, which may read the binary log and the process list
	file       string
	offset     uint64
	statements []string // in lower case
}

func watchDDL(ctx context.Context, logins Logins, primary *server) (*ddlPeriod, error) {
	conn, end, err := logins.DialAgent(ctx)
	if err != nil {
		return nil, primary.failed(err)
	}
	p := &ddlPeriod{server: &server{address: primary.address, conn: conn, end: end}}
	if err = p.prepare(ctx); err == nil {
		p.file, p.offset, err = p.logEnd(ctx)
	}
	if err == nil {
		err = p.noteRunning(ctx)
	}
	if err != nil {
		end()
		return nil, err
	}
	return p, nil
}

func (p *ddlPeriod) logEnd(ctx context.Context) (file string, offset uint64, err error) {
	query := "SHOW MASTER STATUS"
	if p.mysql && !strings.HasPrefix(p.version, "8.0.") && !strings.HasPrefix(p.version, "8.1.") {
		query = "SHOW BINARY LOG STATUS"
	}
	row, err := p.row(ctx, query)
	if err != nil {
		return "", 0, err
	}
	offset, err = strconv.ParseUint(row[1], 10, 64)
	return row[0], offset, err
}

func (p *ddlPeriod) note(statement string) {
	if !dmlStart.MatchString(statement) && ddlWord.MatchString(statement) {
		p.statements = append(p.statements, strings.ToLower(statement))
	}
}

func (p *ddlPeriod) noteRunning(ctx context.Context) error {
	return p.each(ctx, "SELECT info FROM information_schema.processlist WHERE info IS NOT NULL", func(_, row []string) { p.note(row[0]) })
}

func (p *ddlPeriod) noteLogged(ctx context.Context) error {
	file, end, err := p.logEnd(ctx)
	if err != nil || file != p.file {
		return cmp.Or(err, errChanging)
	}
	page := 200 // MariaDB's commits may wait for the statement
	if p.mysql {
		page = 20_000 // all events of a compressed transaction have one offset
	}
	for p.offset < end {
		events, last := 0, ""
		err := p.each(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN %s FROM %d LIMIT %d", quote(file), p.offset, page), func(_, row []string) {
			events, last = events+1, row[1]
			if strings.HasPrefix(row[2], "Query") {
				p.note(row[5])
			}
		})
		if err != nil || events < page {
			return err
		}
		next, err := strconv.ParseUint(last, 10, 64)
		if err != nil || next <= p.offset {
			return cmp.Or(err, errChanging)
		}
		p.offset = next
	}
	return nil
}

// spared ends the period. It returns errChanging if DDL may have touched the object, or one of the other names.
func (p *ddlPeriod) spared(ctx context.Context, o object, others []string) error {
	if err := cmp.Or(p.noteRunning(ctx), p.noteLogged(ctx), p.stillPrimary(ctx)); err != nil {
		return err
	}
	for _, statement := range p.statements {
		mentions := func(name string) bool { // any other name has several spellings
			return !asciiWord.MatchString(name) || regexp.MustCompile(`\b`+strings.ToLower(name)+`\b`).MatchString(statement)
		}
		if databaseWord.MatchString(statement) || o.Name != "" && mentions(o.Name) || slices.ContainsFunc(others, mentions) {
			return errChanging
		}
	}
	return nil
}
