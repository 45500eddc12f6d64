package mirror

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	// maxPacket lets a row of 20 MiB through; the default is 16.
	maxPacket = 64 << 20
	// scriptTime bounds a run of one script: a client that waits for ever is a difference, and the checks that it answered say which.
	scriptTime = 3 * time.Minute
	// defaultDrain is the drain_timeout of a configuration that names none.
	defaultDrain = 5 * time.Second
)

// scene is a small fleet: a primary with a replica, two proxies.
type scene struct {
	*stage.Stage
	// usualMode is the sql_mode that the schema is written for, as SQL. It is set while the servers have drawn settings.
	usualMode string
}

func newScene(t *testing.T, ctx context.Context, flavor string, drain time.Duration) *scene {
	t.Helper()
	if flavor == testkit.FlavorMySQL {
		testkit.NeedMySQL(t)
	} else {
		testkit.NeedMaria(t)
	}
	f := fleet.ForTest(t, fleet.Options{Cost: fleet.Core, Flavor: flavor})
	lease := fleet.Lease{Length: 10 * time.Second, Because: "the clients take all of a small machine at times"}
	s, err := stage.Set(ctx, f, stage.Config{Servers: 2, Lease: lease, Drain: drain, ServerArgs: []string{fmt.Sprintf("--max-allowed-packet=%d", maxPacket), "--local-infile=1"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Servers[0].Exec(ctx, fmt.Sprintf("GRANT ALL ON `mirror\\_%%`.* TO '%s'@'%%'", stage.AppUser)); err != nil {
		t.Fatal(err)
	}
	return &scene{Stage: s}
}

// database is the client's own, and has the same name in all of its runs: errors name it.
func (c client) database() string {
	return "mirror_" + strings.NewReplacer("-", "_", ".", "_").Replace(c.name)
}

// way is how a client gets to the server.
type way struct {
	name  string
	addr  string
	other string // a second address of the same group, where there is one
}

func (s *scene) direct() way {
	return way{"directly", s.Servers[0].Addr(), s.Servers[0].Addr()}
}

func (s *scene) proxied() way {
	return way{"through the proxy", s.Proxies[0].MySQL(), s.Proxies[1].MySQL()}
}

// fresh gives the client a new database, on the primary.
func (s *scene) fresh(ctx context.Context, c client, primary *fleet.Maria) error {
	schema, err := os.ReadFile("schema.sql")
	if err != nil {
		return err
	}
	own, err := os.ReadFile("schema-" + primary.Flavor() + ".sql")
	if err != nil {
		return err
	}
	text := fmt.Sprintf("DROP DATABASE IF EXISTS %[1]s; CREATE DATABASE %[1]s CHARACTER SET utf8mb4; USE %[1]s;\n%s", c.database(), append(schema, own...))
	if s.usualMode != "" {
		text = "SET sql_mode=" + s.usualMode + ";\n" + text
	}
	text = "SET autocommit=1;\n" + text
	result, err := s.Fleet.RunInput(ctx, text, primary.Pick("mariadb", mysqlClient), "--no-defaults", "--socket", primary.Socket(), "--user", "root")
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("exit %d: %s", result.Code, result.Stderr)
	}
	if err != nil {
		return fmt.Errorf("make the database of %s: %w", c.name, err)
	}
	return nil
}

// play runs the client's script and returns its answers by check. what is "checks" or "pool".
func (s *scene) play(ctx context.Context, c client, w way, what string) (map[string]any, error) {
	dir := filepath.Join(s.Fleet.Dir(), c.database())
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	checklist, err := c.checklist(dir, s.Servers[0].Flavor())
	if err != nil {
		return nil, err
	}
	host, port, err := net.SplitHostPort(w.addr)
	if err != nil {
		return nil, err
	}
	_, other, err := net.SplitHostPort(w.other)
	if err != nil {
		return nil, err
	}
	args := append([]string{
		"MIRROR_HOST=" + host, "MIRROR_PORT=" + port, "MIRROR_OTHER_PORT=" + other,
		"MIRROR_USER=" + stage.AppUser, "MIRROR_PASSWORD=" + s.Password(), "MIRROR_DATABASE=" + c.database(),
		"MIRROR_CHECKLIST=" + checklist, "MIRROR_DIR=" + dir, "MIRROR_PART=" + what,
	}, c.env...)
	patience := cmp.Or(c.patience, scriptTime)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	result, err := s.Fleet.Run(ctx, "env", append(args, c.command...)...)
	answers, incomplete := read(result.Stdout)
	switch {
	case err != nil: // it was ended; what it had said is too long to be shown
		err = fmt.Errorf("%w after %d checks in %v", context.Cause(ctx), len(answers), patience)
	case result.Code != 0:
		err = fmt.Errorf("exit %d after %d checks", result.Code, len(answers))
	default:
		err = incomplete
	}
	if err != nil {
		return answers, fmt.Errorf("%s, %s: %w\n%s", c.name, w.name, err, result.Stderr)
	}
	return answers, nil
}

// checklist writes the client's own: names that all of a server share, as of XA, must differ from other clients'.
func (c client) checklist(dir, flavor string) (string, error) {
	text, err := os.ReadFile("checklist.json")
	if err == nil && flavor == testkit.FlavorMySQL {
		text, err = amend(text, "checklist-mysql.json")
	}
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "checklist.json")
	return file, os.WriteFile(file, bytes.ReplaceAll(text, []byte("CLIENT"), []byte(c.name)), 0o600)
}

// amend puts a file's checks in place of those with the same names, and adds the others. A name alone removes its check.
func amend(checklist []byte, file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var checks, amendments []map[string]any
	if err := errors.Join(json.Unmarshal(checklist, &checks), json.Unmarshal(text, &amendments)); err != nil {
		return nil, err
	}
	for _, amendment := range amendments {
		i := slices.IndexFunc(checks, func(check map[string]any) bool { return check["name"] == amendment["name"] })
		if i < 0 {
			checks = append(checks, amendment)
		} else {
			checks[i] = amendment
		}
	}
	return json.Marshal(slices.DeleteFunc(checks, func(check map[string]any) bool { return len(check) == 1 }))
}

// read reads what a script prints.
func read(text string) (map[string]any, error) {
	answers := make(map[string]any)
	lines := json.NewDecoder(strings.NewReader(text))
	lines.UseNumber()
	for {
		var line struct {
			Check string `json:"check"`
			Value any    `json:"value"`
		}
		switch err := lines.Decode(&line); {
		case err == io.EOF:
			return answers, fmt.Errorf("it ended early, after %d checks", len(answers))
		case err != nil:
			return answers, fmt.Errorf("its line %d is no answer: %w", len(answers)+1, err)
		case line.Check == "end":
			return answers, nil
		}
		if _, twice := answers[line.Check]; twice {
			return answers, fmt.Errorf("it answers %q twice", line.Check)
		}
		answers[line.Check] = line.Value
	}
}
