package setup

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// moveSettings puts the new address into a program's file, and keeps the operator's other edits.
func (r *record) moveSettings(role string) error {
	old, err := os.ReadFile(settingsFile(role))
	if err != nil {
		return err
	}
	text, err := r.movedSettings(role, string(old))
	if err != nil {
		return err
	}
	return durable.Write(settingsFile(role), []byte(text), 0o644)
}

func (r *record) movedSettings(role, text string) (string, error) {
	changes := []setting{{"keepers", r.Keepers}}
	advertisedBy := map[string]string{"listen": "advertise", "frame-listen": "frame-advertise"}
	switch role {
	case api.RoleKeeper:
		changes[0].key = "join"
	case api.RoleProxy:
		advertisedBy["mysql"] = "advertise"
	}
	if slices.Contains(allRoles, role) {
		changes = append(changes, setting{"local-networks", r.Networks})
	}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(line, ":")
		value, _, _ = strings.Cut(value, " #")
		host, port, err := net.SplitHostPort(strings.Trim(value, " \"'\r\n"))
		if err != nil || !plainName.MatchString(key) || !slices.Contains(r.Moving.Former, host) {
			continue
		}
		moved, advertise := net.JoinHostPort(r.IP, port), advertisedBy[key]
		if advertise != "" && !settingLines(advertise).MatchString(text) {
			changes = append(changes, setting{advertise, moved})
		}
		if advertise != "" || key == "http" { // an earlier release has bound it to the address
			moved = ":" + port
		}
		changes = append(changes, setting{key, moved})
	}
	text = strings.TrimSuffix(text, "\n") + "\n"
	for _, s := range changes {
		value, err := json.Marshal(s.value)
		if err != nil {
			return "", fmt.Errorf("the setting %s: %w", s.key, err)
		}
		if line, old := fmt.Sprintf("%s: %s\n", s.key, value), settingLines(s.key); old.MatchString(text) {
			text = old.ReplaceAllLiteralString(text, line)
		} else {
			text += line
		}
	}
	return text, nil
}

// settingLines matches a setting, with the further lines of a list.
func settingLines(key string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(key) + ` *:.*\n(?:(?:(?:#.*)?\n)*[- \]].*\n)*`)
}

// moveConsole keeps the console's logins, and a URL that the operator has set.
func (h *host) moveConsole(ctx context.Context) error {
	old, err := os.ReadFile(consoleSettings)
	if err != nil {
		return err
	}
	var changes []string
	for _, host := range h.Moving.Former {
		was := *h.record
		was.IP = host
		changes = append(changes, "LISTEN="+was.consoleBind()+"\n", "LISTEN="+h.consoleBind()+"\n", "//"+was.consoleAddress()+"/", "//"+h.consoleAddress()+"/")
	}
	if err := durable.Write(consoleSettings, []byte(strings.NewReplacer(changes...).Replace(string(old))), 0o644); err != nil {
		return err
	}
	return systemctl(ctx, "restart", consoleService)
}
