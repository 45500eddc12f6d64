package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// layout says how a site is installed. It has one word of each row of layoutWords.
type layout []string

// layoutWords are what a seed draws from. The first word of each row is the fleet beside the plain server.
var layoutWords = [][]string{
	{"debian-12", "debian-13"},
	{"mariadb", "mariadb", "mariadb", "mysql-8.4", "mysql-8.0", "mysql-9"},
	{"new", "new", "adopted", "upgraded"},
	{"three", "three", "three", "three", "two", "two-alone"}, // database servers; the latter may write alone
	{"user-add", "create-user"},
	{"host-list", "address"},
	{"no-replay", "replay"},
	{"no-pool", "pool"},
	{"no-split", "split"},
	{"port-6033", "port-3306"}, // of the service address
}

func usualLayout() (l layout) {
	for _, row := range layoutWords {
		l = append(l, row[0])
	}
	return l
}

// drawLayout draws each row that no given word decides. A given word may be the beginning of several, as "mysql" is.
func drawLayout(seed uint64, given ...string) (layout, error) {
	rng, rows := rand.New(rand.NewPCG(seed, 1)), slices.Clone(layoutWords)
	for _, word := range given {
		if err := narrow(rows, word); err != nil {
			return nil, err
		}
	}
	var l layout
	for _, row := range rows {
		l = append(l, row[int(rng.Float64()*float64(len(row)))]) // one number for each row, so that a given word changes no other
	}
	return l, nil
}

// narrow keeps only that word in its row, or else the words that begin with it.
func narrow(rows [][]string, word string) error {
	for i, row := range layoutWords {
		if slices.Contains(row, word) {
			rows[i] = []string{word}
			return nil
		}
	}
	for i, row := range rows {
		kept := slices.DeleteFunc(slices.Clone(row), func(w string) bool { return !strings.HasPrefix(w, word+"-") })
		if len(kept) > 0 {
			rows[i] = kept
			return nil
		}
	}
	return fmt.Errorf("the word %q of the site: want one of %v", word, slices.Compact(slices.Concat(rows...)))
}

func (l layout) String() string { return strings.Join(l, ",") }

func (l layout) is(word string) bool { return slices.Contains(l, word) }

func (l layout) debian() string { return strings.TrimPrefix(l[0], "debian-") }

func (l layout) server() string { return l[1] }

func (l layout) flavor() string {
	flavor, _, _ := strings.Cut(l.server(), "-")
	return flavor
}

// image is the hosts' root file system, below the directory of the programs.
func (l layout) image() string {
	return filepath.Join(strings.TrimSuffix("_image-"+l.debian(), "-12"), "root")
}

// provide gets the hosts' image and the server, unless this machine has them. That needs the machine's own network.
func (l layout) provide(ctx context.Context, bin string) error {
	scripts := [][]string{{".ci/host-image.sh", l.debian()}}
	if l.flavor() == testkit.FlavorMySQL {
		dir, err := filepath.Abs(filepath.Join(bin, "servers", l.server()))
		if err := cmp.Or(err, os.Setenv("ZERO_MYSQL_DIR", dir)); err != nil {
			return err
		}
		scripts = append(scripts, []string{".ci/servers.sh", l.server()})
	}
	for _, script := range scripts {
		if said, err := exec.CommandContext(ctx, script[0], script[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w: %s", script, err, said)
		}
	}
	return nil
}
