package sqlload

import (
	"context"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// chooseEngine makes a table InnoDB's on MySQL, where one table of another engine fails every clone and backup.
func (l *loader) chooseEngine(s *tokens, t target) (edits []edit, _ error) {
	engine, table := s.at(s.skip(s.find(0, "ENGINE")+1, "=")), t.database+"."+t.name
	switch {
	case l.mysql && engine.Is("MRG_MyISAM", "MERGE"):
		return nil, fmt.Errorf("%s is a MERGE table, which MySQL's clones cannot copy: dump with --ignore-table=%[1]s, and use a view", table)
	case !engine.Is("MyISAM", "Aria", "ARCHIVE", "CSV"):
		return nil, nil
	case !l.mysql:
		l.report.Nontransactional = append(l.report.Nontransactional, table)
		return nil, nil
	}
	l.report.Converted = append(l.report.Converted, table)
	for i := 0; s.has(i); i++ {
		option, value := s.at(i), s.at(s.skip(i+1, "="))
		if option.Is("ENGINE") && value.Is(engine.Text) { // also of partitions
			edits = append(edits, edit{value.From, value.To(), "InnoDB"})
		} else if option.Is("ROW_FORMAT") && value.Is("FIXED") && option.depth == 0 {
			edits = append(edits, edit{value.From, value.To(), "DYNAMIC"})
		}
	}
	return edits, nil
}

// chooseDefiner replaces a DEFINER that the server lacks, because each use of the object would fail with error 1449.
// It takes the same user's account at another host, or else a stand-in.
func (l *loader) chooseDefiner(ctx context.Context, s *tokens, t target) ([]edit, error) {
	i := s.find(0, "DEFINER", t.object.Text)
	if !s.at(i).Is("DEFINER") || !s.at(i+1).Is("=") || !s.has(i+4) || s.at(i+2).Is("CURRENT_USER") {
		return nil, nil
	}
	user, host, last := s.at(i+2).value(), "", s.at(i+2) // a role has no host
	if s.at(i + 3).Is("@") {
		host, last = s.at(i+4).value(), s.at(i+4)
	}
	was := user + "@" + host
	other, found, err := l.lookUp(ctx, "SELECT Host FROM mysql.user WHERE User = "+literal(user)+" ORDER BY Host <> "+literal(host)+", Host <> 'localhost', Host")
	if err != nil || found && other == host {
		return nil, err
	}
	if !found {
		user, other = standIn(user), "localhost"
		if err := l.createStandIn(ctx, user, t.database); err != nil {
			return nil, fmt.Errorf("create an account in place of the definer %s: %w", was, err)
		}
	}
	add(&l.report.Definers, Definer{Was: was, Now: user + "@" + other, Created: !found})
	return []edit{{s.at(i + 2).From, last.To(), sqlquote.Name(user) + "@" + sqlquote.Name(other)}}, nil
}

// standIn differs from the user's own name, because a locked account could hide one that an operator adds later.
func standIn(user string) string {
	const longest = 32 // on MySQL
	name := "definer_" + user
	if len(name) > longest {
		return fmt.Sprintf("%.24s%08x", name, crc32.ChecksumIEEE([]byte(user)))
	}
	return name
}

func (l *loader) createStandIn(ctx context.Context, user, database string) (err error) {
	exact := false
	if l.mysql {
		err = l.scan(ctx, "SELECT @@partial_revokes", &exact)
	}
	if err != nil {
		return err
	}
	if !exact { // GRANT reads these as wildcards
		database = strings.NewReplacer("_", `\_`, "%", `\%`).Replace(database)
	}
	_, granted, err := l.lookUp(ctx, "SELECT 1 FROM mysql.db WHERE Host = 'localhost' AND User = "+literal(user)+" AND Db = "+literal(database))
	if err != nil || granted {
		return err
	}
	account := sqlquote.Name(user) + "@localhost"
	return l.write(ctx, "CREATE USER IF NOT EXISTS "+account+" IDENTIFIED BY '"+accounts.NewPassword()+"' ACCOUNT LOCK",
		"GRANT ALL PRIVILEGES ON "+sqlquote.Name(database)+".* TO "+account)
}
