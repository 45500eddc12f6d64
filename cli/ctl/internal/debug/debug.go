package debug

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/files"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
)

// Command is "zeroctl debug".
func Command(a *app.App) *cobra.Command {
	return command.Parent("debug", "Material for a bug report", bundleCommand(a))
}

func bundleCommand(a *app.App) *cobra.Command {
	var ports httpPorts
	cmd := &cobra.Command{
		Use: "bundle [FILE]", Short: "Collect what a bug report needs in one archive", Args: cobra.MaximumNArgs(1),
		Long: `Writes a .tar.gz with the status, configurations, groups, switch records, recent events and
each server's replication state, variables, error log and crashes. Each daemon adds its version,
metrics, goroutines and recent log lines.
The archive has no key-value entry and no password, and of a URL only the host.
Names and addresses stay, and an error log can quote rows, so read the archive before you publish it.

Without a leader the archive has what each keeper knows, but proxies and agents are out of
reach; --http then adds their metrics. missing.txt lists what could not be collected. The
exit code is 0 whenever the archive was written. The FILE - is standard output.`,
		Example: "  zeroctl debug bundle\n  zeroctl debug bundle outage.tar.gz --http p1:7201,db1:7301",
		RunE: func(cmd *cobra.Command, args []string) error {
			now := a.Now().UTC()
			root := "zero-debug-" + now.Format("20060102-150405")
			file := root + ".tar.gz"
			if len(args) == 1 {
				file = args[0]
			}
			if _, err := os.Lstat(file); err == nil && file != "-" || file == "" {
				return exit.BadInputf("%q exists or is empty; give another name", file)
			}
			if file == "-" && a.Streams.OutTTY {
				return exit.Usagef("standard output is a terminal: redirect it to a file, and run kubectl exec without -t")
			}
			if err := ports.open(a.Streams.LookupEnv); err != nil {
				return err
			}
			done := a.Printer.Progress("collecting")
			defer done()
			b := &bundle{files: map[string][]byte{}}
			if err := collect(cmd.Context(), a, b, &ports); err != nil {
				return err
			}
			data, err := b.archive(root, now)
			if err != nil {
				return fmt.Errorf("pack the archive: %w", err)
			}
			if file == "-" {
				_, err := a.Streams.Out.Write(data)
				return err
			}
			if err := files.Save(file, data, false); err != nil {
				return err
			}
			done()
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"file": file, "bytes": len(data), "missing": b.missing}, Text: func(t *text.Writer) {
				t.Fields("file", file, "size", view.Size(uint64(len(data))), "contents", view.Count(len(b.files), "file", "files"))
				for _, line := range b.missing {
					t.Marked(text.Bad, "missing  %s", line)
				}
			}})
		},
	}
	ports.addFlags(cmd)
	return cmd
}

// bundle is the content of a debug bundle. Only archive redacts, so that no file can bypass that.
type bundle struct {
	redactor

	mu      sync.Mutex
	files   map[string][]byte // by path
	missing []string
}

// add stores a file, or notes why it is missing.
func (b *bundle) add(name string, data []byte, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.missing = append(b.missing, name+": "+strings.Join(strings.Fields(err.Error()), " "))
		return
	}
	b.files[name] = data
}

func (b *bundle) addJSON(name string, value any, err error) {
	var data []byte
	if err == nil {
		data, err = json.Marshal(value)
	}
	b.add(name, data, err)
}

var unsafeInName = regexp.MustCompile(`^\.|[^\w.-]`)

// fileName makes one element of a path from a name that a daemon chose.
func fileName(name string) string { return unsafeInName.ReplaceAllString(name, "_") }

// archive redacts and packs the files, below the directory root.
func (b *bundle) archive(root string, now time.Time) ([]byte, error) {
	b.missing = lists.Map(slices.Sorted(slices.Values(b.missing)), b.text)
	b.files["missing.txt"] = []byte(strings.Join(lists.Map(b.missing, func(line string) string { return line + "\n" }), ""))
	var out bytes.Buffer
	packed := gzip.NewWriter(&out)
	w := tar.NewWriter(packed)
	for _, name := range slices.Sorted(maps.Keys(b.files)) {
		data, err := b.redact(name)
		if err == nil {
			err = w.WriteHeader(&tar.Header{Name: path.Join(root, name), Mode: 0o600, Size: int64(len(data)), ModTime: now})
		}
		if err == nil {
			_, err = w.Write(data)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	err := errors.Join(w.Close(), packed.Close())
	return out.Bytes(), err
}

func (b *bundle) redact(name string) ([]byte, error) {
	if path.Ext(name) == ".json" {
		return b.json(b.files[name])
	}
	return []byte(b.text(string(b.files[name]))), nil
}
