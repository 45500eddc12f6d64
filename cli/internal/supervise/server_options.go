package supervise

import (
	"context"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/serveroptions"
)

// serverOptions has the last value of each option of the server, by a name such as sync_binlog.
type serverOptions map[string]string

// readOptions returns what option files and then the command's arguments set. The server's program reads the files, because
// it knows their includes and which of their sections count.
func (p Program) readOptions(ctx context.Context, files ...string) (serverOptions, error) {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	var given []string
	for _, file := range files {
		var complaint strings.Builder
		cmd := exec.CommandContext(ctx, p.path, "--defaults-file="+file, "--print-defaults")
		cmd.Stderr = &complaint
		out, err := cmd.Output()
		if err != nil {
			return nil, refuse("the server cannot read %s: %w: %s", file, err, complaint.String())
		}
		given = append(given, serveroptions.Split(string(out))...)
	}
	options := serverOptions{}
	for _, option := range append(given, serveroptions.Split(strings.Join(p.options, " "))...) { // a value may be the next argument
		name, value, _ := serveroptions.Cut(option)
		options[name] = value
	}
	return options, nil
}

// checkFilters refuses a filter of the binary log. All containers of a group share their options, so it would reach the primary.
func (o serverOptions) checkFilters() error {
	for _, name := range []string{"binlog_do_db", "binlog_ignore_db"} {
		if _, set := o[name]; set {
			return refuse("the server's option %s keeps writes from the replicas and the backups, so a switch would lose them: remove it", name)
		}
	}
	return nil
}

// overridden lists the options that have another value in effect, as name=value.
func (o serverOptions) overridden(inEffect serverOptions) (list []string) {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		if name != "plugin_load_add" && spelling(o[name]) != spelling(inEffect[name]) { // plugin_load_add adds to its earlier values
			list = append(list, name+"="+inEffect[name])
		}
	}
	return list
}

// spelling gives the equal values 1, ON and true one form. An option without a value is on.
func spelling(value string) string {
	switch value = strings.ToLower(value); value {
	case "", "on", "true":
		return "1"
	case "off", "false":
		return "0"
	}
	return value
}

// warnOfOverrides names the operator's options that zero's option files replace. It must run before the reaper starts.
func (s *supervisor) warnOfOverrides(ctx context.Context) {
	inEffect, err := s.Server.readOptions(ctx, s.Volume.serverOptions())
	if err != nil {
		s.Log.Warn("the server's options were not compared with your option files", "error", err)
	} else if list := s.Server.wanted.overridden(inEffect); len(list) > 0 {
		s.Log.Warn("zero needs other values than your option files have, so the server runs with these: remove them from your files", "options", strings.Join(list, " "))
	}
}

// imageOptions are the files that users of the vendors' images mount. A server with --defaults-file does not read them.
const imageOptions = "/etc/mysql/conf.d/*.cnf"

// warnOfUnread names the options of such files that the server does not get. It must run before the reaper starts.
func (s *supervisor) warnOfUnread(ctx context.Context, pattern string) {
	files, _ := filepath.Glob(pattern) // the pattern is valid
	unread, err := s.Server.readOptions(ctx, files...)
	maps.DeleteFunc(unread, func(name, _ string) bool {
		_, given := s.Server.wanted[name]
		return given
	})
	if err != nil {
		s.Log.Warn("the image's option files were not checked", "error", err)
	} else if len(unread) > 0 {
		s.Log.Warn("the server does not read these files: move their options to its --defaults-file, which in the chart is database.config",
			"files", pattern, "options", strings.Join(slices.Sorted(maps.Keys(unread)), " "))
	}
}
