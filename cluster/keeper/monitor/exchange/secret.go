package exchange

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/conf"
)

const maxSecret = 2048 // bytes; the width of a macro's value in Zabbix

func (s *Server) macroValue(m *fsm.MonitorMacro) (string, error) {
	if m.Secret == "" {
		return m.Value, nil
	}
	value, err := s.secret(m.Secret)
	if err != nil {
		return "", fmt.Errorf("macro %s: %w", m.Name, err)
	}
	return value, nil
}

// concealer returns a function that replaces secrets with the names of their macros in an item's error message.
// Agents quote the parameters of a key in such messages. The function serves one batch, and reads each secret once.
func (s *Server) concealer(state *fsm.State) func(item *fsm.MonitorItem, message string) string {
	var host string
	var macros map[string]*fsm.MonitorMacro // of that host
	secrets := make(map[string]string)
	return func(item *fsm.MonitorItem, message string) string {
		var pairs []string
		for _, name := range anyMacro.FindAllString(item.Key, -1) {
			if host != item.Host {
				host, macros = item.Host, macrosOf(state, item.Host)
			}
			m := macros[storedName(name)]
			if m == nil || m.Secret == "" {
				continue
			}
			if secrets[m.Secret] == "" {
				var err error
				if secrets[m.Secret], err = s.macroValue(m); err != nil {
					return "the keeper hides this error, because it may quote a secret: " + err.Error()
				}
			}
			pairs = append(pairs, secrets[m.Secret], m.Name)
		}
		return strings.NewReplacer(pairs...).Replace(message)
	}
}

// secret reads one of this keeper's secrets, and warns once if it ends in a space.
func (s *Server) secret(name string) (string, error) {
	text, err := readSecret(s.cfg.SecretsDir, name)
	if text != strings.TrimRight(text, " \t") {
		if _, warned := s.spaced.LoadOrStore(name, true); !warned {
			s.cfg.Log.Warn("a secret ends in a space or a tab, which counts as part of it", "file", name, "dir", s.cfg.SecretsDir)
		}
	}
	return text, err
}

// readSecret returns the text of a file in dir, without a byte order mark and final line breaks.
// Neither the name nor a link can lead out of dir. The empty name gives the empty text.
func readSecret(dir, name string) (string, error) {
	if name == "" {
		return "", nil
	}
	content, err := readInside(dir, name)
	if err != nil {
		return "", fmt.Errorf("read the secret %q: %w", name, err)
	}
	text := strings.TrimRight(conf.TrimBOM(string(content)), "\r\n")
	if text == "" || len(text) > maxSecret || !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return "", fmt.Errorf("the secret %q must be UTF-8 text of 1 to %d bytes", name, maxSecret)
	}
	return text, nil
}

func readInside(dir, name string) ([]byte, error) {
	if dir == "" {
		return nil, errors.New("this keeper has no --monitor-secrets-dir")
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe must not block
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	return io.ReadAll(io.LimitReader(f, 2*maxSecret))
}
