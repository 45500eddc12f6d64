package proxy

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/conf"
)

var nativeHash = regexp.MustCompile(`^\*[0-9A-Fa-f]{40}$`)

// passwords is one reading of the users' passwords. It reads each table once.
type passwords struct {
	cfg    *Config
	tables map[conf.Ref]passwordTable
}

type passwordTable struct {
	byUser map[string]conf.Secret
	err    error
}

// fill gives user the passwords that u refers to.
func (r passwords) fill(user *mysql.User, u *conf.User) (err error) {
	user.Hashed, user.Networks = u.PasswordHashed, u.Networks
	// A rotation renames the second file over the first. In the other order, a rename between the readings would lose the new password.
	if u.SecondPassword != "" {
		if user.SecondPassword, err = r.read(u, u.SecondPassword, true); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("second password of user %s: %w", u.Name, err)
		}
	}
	if user.Password, err = r.read(u, u.Password, false); err != nil {
		return fmt.Errorf("password of user %s: %w", u.Name, err)
	}
	return nil
}

// read returns one password of a user. An optional one may be empty.
func (r passwords) read(u *conf.User, ref conf.Ref, optional bool) (string, error) {
	cfg := r.cfg
	var secret conf.Secret
	if u.Listed {
		table, ok := r.tables[ref]
		if !ok {
			table.byUser, table.err = ref.ResolveTable(cfg.ReadSecretFile, cfg.Getenv)
			r.tables[ref] = table
		}
		switch secret, ok = table.byUser[u.Name]; {
		case table.err != nil:
			return "", table.err
		case !ok && !optional:
			return "", fmt.Errorf("%s has no line for it", ref)
		case ok && secret == "":
			return "", fmt.Errorf("its line in %s has no usable password, or two lines disagree", ref)
		}
	} else {
		var err error
		if secret, err = ref.Resolve(cfg.ReadSecretFile, cfg.Getenv, cfg.Dev || optional); err != nil {
			return "", err
		}
	}
	password := secret.Reveal()
	switch {
	case !u.PasswordHashed || optional && password == "":
		return password, nil
	case !nativeHash.MatchString(password):
		return "", fmt.Errorf("%s holds no hash of mysql_native_password, which is * and 40 hexadecimal digits (password_hashed)", ref)
	}
	return strings.ToUpper(password), nil
}
