package terminal

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
)

// Editor returns the operator's editor, as a shell's command.
func (s *Streams) Editor() (string, error) {
	for _, variable := range []string{"VISUAL", "EDITOR"} {
		if editor, _ := s.LookupEnv(variable); strings.TrimSpace(editor) != "" {
			return editor, nil
		}
	}
	if !s.InTTY {
		return "", errors.New("the standard input is no terminal, and neither VISUAL nor EDITOR is set")
	}
	for _, editor := range []string{"editor", "vi", "nano", "notepad"} {
		if _, err := exec.LookPath(editor); err == nil {
			return editor, nil
		}
	}
	return "", errors.New("no editor was found: set VISUAL or EDITOR")
}

// Edit runs an editor on a file. Nothing ends the editor early, because it may have unsaved text.
func (s *Streams) Edit(editor, path string) error {
	words := []string{"/bin/sh", "-c", editor + ` "$1"`, "sh"}
	if _, err := exec.LookPath(editor); err == nil {
		words = []string{editor}
	} else if runtime.GOOS == "windows" {
		words = strings.Fields(editor)
	}
	cmd := exec.Command(words[0], append(words[1:], path)...)
	cmd.Stdout, cmd.Stderr = s.Err, s.Err // a redirected standard output is for the answer
	if s.OutTTY {
		cmd.Stdout = s.Out
	}
	if in, ok := s.In.(*os.File); ok {
		cmd.Stdin = in
	}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("the editor %q failed: %w", editor, err)
	}
	return nil
}
