package conf

import (
	"fmt"
	"slices"
)

// replacedSecrets says which passwords and keys of a host group next replaces. Only references can be compared, so two that
// differ may still have one value.
func replacedSecrets(live, next *HostGroup) (lines []string) {
	if live.User == next.User && live.Password != next.Password {
		lines = append(lines, fmt.Sprintf("replaces the password of %s in host group %s with %s: the proxies' probes fail unless the account has that one",
			live.User, live.Name, next.Password))
	}
	was, now := live.Backup, next.Backup
	if !was.Enabled || !now.Enabled || was.Storage != now.Storage {
		return lines
	}
	if was.S3SecretKey != "" && was.S3SecretKey != now.S3SecretKey {
		lines = append(lines, fmt.Sprintf("replaces the S3 key of host group %s: backups fail unless the storage accepts the other credentials", live.Name))
	}
	if was.Identity != "" && was.Identity != now.Identity {
		lines = append(lines, fmt.Sprintf("replaces the backups' private keys of host group %s: its agents cannot open a backup whose key is then missing", live.Name))
	}
	return lines
}

// replacedPassword says how next takes a password from a user, or returns "". The two steps of a rotation take none that is still
// wanted: second_password is added, and then becomes the password.
func replacedPassword(live, next *User) string {
	accepted := []Ref{next.Password, next.SecondPassword}
	finishes := next.Password == live.SecondPassword
	switch {
	case live.ServerOwned && next.ServerOwned:
	case live.ServerOwned:
		return fmt.Sprintf("gives user %s a password: the proxies no longer follow its account's password and hosts", live.Name)
	case next.ServerOwned:
		return fmt.Sprintf("removes the password of user %s: its clients then need the password and a host of its account", live.Name)
	case !slices.Contains(accepted, live.Password) && !finishes:
		return fmt.Sprintf("replaces the password of user %s with %s, which may undo a rotation: no account changes, so its clients can no longer log in "+
			"unless they and the account have that password", live.Name, next.Password)
	case live.SecondPassword != "" && !slices.Contains(accepted, live.SecondPassword):
		return fmt.Sprintf("removes the second password of user %s: clients that have changed to it can no longer log in", live.Name)
	case next.Password != live.Password && !finishes:
		return fmt.Sprintf("puts %s before the password of user %s, which may undo a rotation: whoever knows that password can log in", next.Password, live.Name)
	case live.Mapped && next.Mapped && live.BackendUser == next.BackendUser && live.BackendPassword != next.BackendPassword:
		return fmt.Sprintf("replaces the backend_password of user %s with %s: its clients can no longer log in unless the account %s has that password",
			live.Name, next.BackendPassword, live.BackendUser)
	}
	return ""
}
