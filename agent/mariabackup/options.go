package mariabackup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/child"
)

// optionsFile is a backup's own option file. It has the page size and the settings of encryption.
const optionsFile = "backup-my.cnf"

func ownOptions(dir string) string { return "--defaults-file=" + filepath.Join(dir, optionsFile) }

// OptionGroup returns options of the form name=value as the server's group of an option file.
func OptionGroup(options []string) string {
	text := "[mysqld]\n"
	for _, option := range options {
		name, value, _ := strings.Cut(option, "=")
		text += name + `="` + optionEscapes.Replace(value) + "\"\n"
	}
	return text
}

// Configure adds options of the form name=value to an extracted backup. Prepare, Bootstrap and Serve then use them.
func Configure(dir string, options []string) error {
	f, err := os.OpenFile(filepath.Join(dir, optionsFile), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString("\n" + OptionGroup(options))
	return errors.Join(err, f.Close())
}

// Options returns the options of an extracted backup by name. It removes quotes, and leaves escapes as they are.
func Options(dir string) (map[string]string, error) {
	text, err := os.ReadFile(filepath.Join(dir, optionsFile))
	options := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			options[name] = strings.Trim(value, `"`)
		}
	}
	return options, err
}

// confine keeps the programs away from the source's system and undo tablespaces. The backup has those files at its top.
func confine(dir string) error {
	options, err := Options(dir)
	if err != nil {
		return err
	}
	local := []string{"innodb_undo_directory=./"}
	if path := options["innodb_data_file_path"]; strings.Contains(path, "/") {
		files := strings.Split(path, ";")
		for i, file := range files {
			files[i] = filepath.Base(file)
		}
		local = append(local, "innodb_data_file_path="+strings.Join(files, ";"))
	}
	return Configure(dir, local)
}

// HostOptions returns what this host's option files give to a server, by name with underscores.
func HostOptions(ctx context.Context) (map[string]string, error) {
	path, err := find("mariadbd")
	if err != nil {
		return map[string]string{}, err
	}
	return child.HostOptions(ctx, "mariadbd", path)
}
