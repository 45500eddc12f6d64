package testkit

import (
	"debug/elf"
	"errors"
	"os"
	"path/filepath"
)

// MySQLWithKeyring is MySQL with component_keyring_file. It fills the empty directory dir, and returns the keyring's path.
// The server looks for the component's settings beside its program and its plugins, so it runs under a name in dir.
func MySQLWithKeyring(t TB, dir string) (_ Programs, keyring string) {
	t.Helper()
	NeedMySQL(t)
	p, keyring := MySQL(), filepath.Join(dir, "keys")
	program, err := elf.Open(p.Server[0])
	if err != nil {
		t.Skipf("NOT TESTED: %s is a script, so the server cannot run under another name: %v", p.Server[0], err)
	}
	libraries, err := filepath.Glob(filepath.Join(MySQLDir(), "lib", "plugin", "*.so"))
	for _, library := range libraries {
		err = errors.Join(err, os.Symlink(library, filepath.Join(dir, filepath.Base(library))))
	}
	for name, text := range map[string]string{
		"mysqld":                     "#!/bin/bash\nexec -a \"$0\" '" + p.Server[0] + "' \"$@\"\n",
		"mysqld.my":                  `{"components":"file://component_keyring_file"}`,
		"component_keyring_file.cnf": `{"path":"` + keyring + `","read_only":false}`,
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o500))
	}
	if err = errors.Join(err, program.Close()); err != nil {
		t.Fatalf("prepare a keyring: %v", err)
	}
	p.Server = []string{"bash", filepath.Join(dir, "mysqld")}
	p.Options = append(p.Options, "--basedir="+MySQLDir(), "--plugin-dir="+dir)
	return p, keyring
}
