package mysql

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	suiteComment = regexp.MustCompile(`(?m)^\s*(#|--\s*echo).*`)
	suiteSource  = regexp.MustCompile(`(?im)(?:^|[{;])\s*(?:--)?\s*source\s+['"]?([^\s;'"]+)`)
	suiteConnect = regexp.MustCompile(`(?im)(?:^|[{;])\s*(?:--)?\s*connect\b\s*\(?([^;)\n]*)`)
	suiteChange  = regexp.MustCompile(`(?im)^\s*(?:--)?\s*change_user[ \t]+([^;\n]*)`)
	// suiteReaches matches what reaches past the test's two servers, or takes their replication apart.
	suiteReaches = regexp.MustCompile(`(?im)(?:^|[{;])\s*(?:--)?\s*(?:exec|execw|exec_in_background|system|perl|shutdown|shutdown_server|send_shutdown)\b|` +
		`change\s+master|(?:start|stop)\s+(?:all\s+)?(?:slave|replica)|reset\s+master|foreign\s+data\s+wrapper|federated|` +
		`install\s+(?:plugin|soname)|(?:data|index)\s+directory|_log_file\s*=|MYSOCK|sql_log_bin\s*:?=\s*(?:0|off|false)`)
)

// suiteFile is a file of mysql-test's main suite.
type suiteFile struct {
	name     string
	text     string            // with the files that it includes, and without comments
	accounts map[string]string // the passwords with which it logs in
	leftOut  string            // why the file must not run; "": it may
}

// readSuiteFile reads a file, and decides whether it stays with the test's own servers.
func readSuiteFile(dir, name string) suiteFile {
	f := suiteFile{name: name, accounts: map[string]string{"root": ""}}
	for paths, i := []string{name + ".test"}, 0; i < len(paths); i++ {
		text, err := os.ReadFile(filepath.Join(dir, "main", paths[i]))
		for _, parent := range []string{".", "include"} {
			if err != nil {
				text, err = os.ReadFile(filepath.Join(dir, parent, paths[i]))
			}
		}
		if err != nil {
			f.leftOut = "it includes " + paths[i] + ", which cannot be read"
			return f
		}
		code := suiteComment.ReplaceAllString(string(text), "")
		if found := suiteReaches.FindString(code); found != "" {
			f.leftOut = "it has " + strings.Trim(found, " \t\n-;{")
			return f
		}
		f.text += code + "\n"
		for _, m := range suiteSource.FindAllStringSubmatch(code, -1) {
			if !slices.Contains(paths, m[1]) {
				paths = append(paths, m[1])
			}
		}
	}
	for _, m := range suiteConnect.FindAllStringSubmatch(f.text, -1) {
		args := suiteArguments(m[1]) // name, host, user, password, database, port, socket, options
		if args[1] != "localhost" && args[1] != "127.0.0.1" || args[5] != "" && args[5] != "$MASTER_MYPORT" || args[6]+args[7] != "" {
			f.leftOut = "it connects to " + m[1]
		}
		f.logsIn(args[2], args[3])
	}
	for _, m := range suiteChange.FindAllStringSubmatch(f.text, -1) {
		args := suiteArguments(m[1])
		f.logsIn(args[0], args[1])
	}
	return f
}

func (f *suiteFile) logsIn(user, password string) {
	if _, known := f.accounts[user]; !known {
		f.accounts[user] = password
	}
}

// suiteArguments returns at least eight arguments of a command. Missing ones are empty.
func suiteArguments(list string) (args []string) {
	for arg := range strings.SplitSeq(list+",,,,,,,", ",") {
		args = append(args, strings.Trim(arg, " \t'\""))
	}
	return args
}
