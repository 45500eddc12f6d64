package hook

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"os/exec"
)

// maxShebang is how much of a script's first line the kernel reads, in bytes.
const maxShebang = 256

// Rehearse returns why the hook could not run now. It starts no program and sends no request.
func (s Spec) Rehearse(ctx context.Context) error {
	if s.URL == "" {
		return executable(s.Program[0])
	}
	if s.Secret != nil {
		if _, err := s.Secret(); err != nil {
			return fmt.Errorf("its secret cannot be read: %w", err)
		}
	}
	u, err := url.Parse(s.URL)
	if err != nil {
		return withoutURL(err)
	}
	dial, port := dialTCP, "80"
	if u.Scheme == "https" {
		dial, port = dialTLS, "443"
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port)))
	if err != nil {
		return fmt.Errorf("its receiver cannot be reached: %w", err)
	}
	_ = conn.Close() // the check only needed to connect
	return nil
}

// executable checks a program, and the interpreter that a script names.
func executable(path string) error {
	if _, err := exec.LookPath(path); err != nil {
		return fmt.Errorf("its program cannot run: %w", err)
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrPermission) {
		return nil // a binary runs without being readable
	}
	if err != nil {
		return fmt.Errorf("its program cannot run: %w", err)
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, maxShebang))
	if err != nil {
		return fmt.Errorf("its program cannot be read: %w", err)
	}
	if bytes.HasPrefix(head, []byte("\x7fELF")) {
		return nil
	}
	line, _, _ := bytes.Cut(head, []byte("\n"))
	line, script := bytes.CutPrefix(line, []byte("#!"))
	words := bytes.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' }) // a carriage return is part of the name
	if !script || len(words) == 0 {
		return fmt.Errorf("its program %s is no binary, and has no #! line", path)
	}
	if _, err := exec.LookPath(string(words[0])); err != nil {
		return fmt.Errorf("the interpreter of its program cannot run: %w", err)
	}
	return nil
}
