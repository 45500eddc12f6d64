package dbserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
)

// VisitSource reads a replica's source with the replica's own login, for a survey before zero's accounts exist.
func (a Admin) VisitSource(ctx context.Context, f Facts) (Peer, error) {
	source := f.Sources[0]
	if source.Verifies {
		return Peer{}, errors.New("the replica verifies its source's certificate, and the preflight check cannot")
	}
	user, password, err := a.sourceLogin(ctx, f)
	if err != nil {
		return Peer{}, fmt.Errorf("read the replica's login: %w", err)
	}
	return visitAs(ctx, source.Address, user, password, source.TLS)
}

func (a Admin) sourceLogin(ctx context.Context, f Facts) (user, password string, _ error) {
	var login []string
	if f.Flavor() == mysql.MySQL {
		rows, err := a.table(ctx, "SELECT User_name, User_password FROM mysql.slave_master_info WHERE Channel_name = ''")
		if err != nil {
			return "", "", err
		}
		for _, row := range rows {
			login = row
		}
	} else {
		text, err := os.ReadFile(filepath.Join(f.Variables["datadir"], "master.info"))
		if err != nil {
			return "", "", err
		}
		lines := strings.Split(string(text), "\n")
		login = lines[min(4, len(lines)):] // after the count of lines, the log's name, the position and the host
	}
	if len(login) < 2 || login[0] == "" {
		return "", "", errors.New("the server has stored none")
	}
	return login[0], login[1], nil
}
