package hosts

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
)

var keep = flag.String("keep", "", "TestKeep writes a command of this absolute path, which controls a lab from a shell")

const keepUsage = `usage: lab on HOST [COMMANDS]                  root's shell on that host
       lab add|wipe HOST...                    new hosts without zero: db1-4, k1-4, p1-3, far1-3, old, ops
       lab reboot|shutdown|cut-power|power-on HOST...
       lab unplug [HOST...]                    pulls these hosts' cables, and plugs in all others
       lab far|split HOST...                   puts these hosts 40 ms away from the others, or cuts that link
       lab type PAGE [HEADING...]              runs blocks of a page below docs
       lab write HOST:PORT...                  writes to shop as app, with the password app-secret
       lab saw                                 errors and the longest pause at each address, since the last call
       lab lost HOST                           stops writing, and counts the acknowledged writes that this server lacks
       lab dir                                 the directory that the hosts have at /mnt/shared
       lab end`

// keepCommand takes the paths of enter.sh, the cgroup and the socket.
const keepCommand = `#!/usr/bin/env bash
[ "$1" != on ] || exec bash %q %q/"$2" ${3+-c "${*:3}"}
for word; do form+=(--data-urlencode "word=$word"); done
exec curl --silent --show-error --fail-with-body --noproxy '*' --unix-socket %q "${form[@]}" http://localhost/
`

// TestKeep keeps db1, db2 and db3 up for a person, until "lab end" or a signal. make lab runs it.
func TestKeep(t *testing.T) {
	if *keep == "" {
		t.Skip("a tool: run make lab")
	}
	ctx, end := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer end()
	k := &kept{operator: &operator{T: t, ctx: ctx, lab: newLabOf(t, ctx, NewShapedLab, "db1", "db2", "db3")}, end: end}
	listener, err := net.Listen("unix", k.lab.path("control"))
	k.must(err)
	server := &http.Server{Handler: k, ReadHeaderTimeout: time.Minute}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	k.must(os.WriteFile(*keep, fmt.Appendf(nil, keepCommand, k.lab.path("enter.sh"), k.lab.cgroup.dir, listener.Addr()), 0o755))
	fmt.Printf("The hosts are up, and %s controls them.\n%s\n", *keep, keepUsage)
	<-ctx.Done()
	k.must(errors.Join(os.Remove(*keep), server.Shutdown(t.Context())))
	if err := <-served; !errors.Is(err, http.ErrServerClosed) {
		t.Error(err)
	}
}

// kept serves the command of TestKeep.
type kept struct {
	*operator
	end func()

	mu      sync.Mutex
	clients clients
	since   time.Time
}

func (k *kept) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	verb := r.FormValue("word")
	words := r.Form["word"]
	said, err := k.do(verb, words[min(1, len(words)):])
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else if said != "" {
		fmt.Fprintln(w, said)
	}
}

func (k *kept) do(verb string, args []string) (string, error) {
	if len(args) == 0 && verb != "unplug" && verb != "saw" && verb != "dir" && verb != "end" {
		return "", errors.New(keepUsage)
	}
	switch verb {
	case "add":
		return "", k.lab.Add(k.ctx, args...)
	case "wipe":
		return "", k.lab.Wipe(k.ctx, args...)
	case "reboot":
		return "", k.lab.Reboot(k.ctx, args...)
	case "shutdown":
		return "", k.lab.Shutdown(k.ctx, args...)
	case "cut-power":
		return "", k.lab.CutPower(args...)
	case "power-on":
		return "", k.lab.PowerOn(k.ctx, args...)
	case "unplug":
		return "", k.lab.Cut(args...)
	case "far":
		return "", k.between(args, fault.Rule{Delay: 20 * time.Millisecond})
	case "split":
		return "", k.between(args, fault.Rule{Cut: true})
	case "type":
		return "", k.follow(args[0], args[1:])
	case "dir":
		return k.lab.path(sharedMount), nil
	case "end":
		k.end()
		return "", nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	switch verb {
	case "write":
		k.since = time.Now()
		return "", k.clients.start(k.operator, args...)
	case "saw":
		since := k.since
		k.since = time.Now()
		var lines []string
		for _, c := range k.clients.writing {
			lines = append(lines, c.since(since).String())
		}
		return strings.Join(lines, "\n"), nil
	case "lost":
		k.clients.stop()
		lost, db := 0, open(k.T, k.lab, args[0])
		for _, a := range k.apps {
			loss, err := a.Examine(k.ctx, db, "shop")
			if err != nil {
				return "", err
			}
			lost += len(loss.Lost)
		}
		return fmt.Sprint(lost), nil
	}
	return "", errors.New(keepUsage)
}

// between sets the rule for the link from a site's hosts to all others. The applications reach both sides.
func (k *kept) between(site []string, rule fault.Rule) error {
	return k.lab.Shape(func(from, to string) fault.Rule {
		if from == Applications || to == Applications || slices.Contains(site, from) == slices.Contains(site, to) {
			return fault.Rule{}
		}
		return rule
	})
}

// follow types the sections of a page, or all of it.
func (k *kept) follow(name string, headings []string) error {
	p, err := ReadPage("../../../docs/" + name)
	if err != nil {
		return err
	}
	if len(headings) == 0 {
		return k.lab.Type(k.ctx, p.Blocks)
	}
	for _, heading := range headings {
		blocks, err := p.Section(heading)
		if err == nil {
			err = k.lab.Type(k.ctx, blocks)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
