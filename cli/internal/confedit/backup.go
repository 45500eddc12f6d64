package confedit

import (
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
)

// SetBackup sets keys of a host group's section backup, and leaves its other keys alone. The empty value removes a key.
func SetBackup(group string, values map[string]string) Edit {
	return editGroup(group, func(d *document, _ *conf.HostGroup, at path) error {
		for _, key := range conf.Schema() {
			name, inside := strings.CutPrefix(key.Path, "host_groups[].backup.")
			value, given := values[name]
			if key.Kind == conf.KindText && value != "" {
				value = quote(value)
			}
			if inside && given {
				d.set(at.to("backup").to(name), value)
			}
		}
		return nil
	})
}
