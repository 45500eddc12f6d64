package dbserver

import (
	"cmp"
	"os"
	"slices"
	"strings"
)

var optionEscapes = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`, `\n`, "\n", `\t`, "\t", `\s`, " ")

// ClientLogin reads the login of the command-line client from an option file.
func ClientLogin(path string) (Admin, error) {
	text, err := os.ReadFile(path)
	options := optionsOf(string(text), "[client]", "[mysql]", "[client-mariadb]", "[mariadb-client]")
	return Admin{Socket: options["socket"], User: cmp.Or(options["user"], "root"), Password: options["password"]}, err
}

// optionsOf reads some groups of an option file. It follows no !include.
func optionsOf(text string, groups ...string) map[string]string {
	options, wanted := map[string]string{}, false
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if strings.HasPrefix(name, "[") {
			wanted = slices.Contains(groups, name)
		}
		if !wanted || value == "" {
			continue
		}
		if end := strings.LastIndexByte(value, value[0]); end > 0 && (value[0] == '"' || value[0] == '\'') {
			value = value[1:end]
		} else {
			value, _, _ = strings.Cut(value, "#")
			value = strings.TrimSpace(value)
		}
		options[strings.TrimPrefix(name, "loose_")] = optionEscapes.Replace(value)
	}
	return options
}
