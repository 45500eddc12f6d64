package main

import (
	"errors"
	"io/fs"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/api"
)

// dbaOptions name the account with which the agent carries out zeroctl user.
type dbaOptions struct {
	user     string
	password daemon.Secret
}

func (d *dbaOptions) flags() []settings.Flag {
	return []settings.Flag{
		{Name: "dba-user", Value: &d.user, Arg: "name", Usage: "administrator's account, such as root, with which zeroctl user creates and changes accounts; without it the agent refuses that"},
		{Name: "dba-password-ref", Value: &d.password, Arg: "reference", Usage: "password of --dba-user: ${file:/path} or ${env:NAME}; not needed for a login by the socket's user"},
	}
}

func (o *options) validateDBA() error {
	if o.dba.user == "" && o.dba.password.Given() {
		return errors.New("--dba-password-ref needs --dba-user")
	}
	err := o.readable("--dba-password-ref", &o.dba.password)
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable { // only zeroctl user needs the file, and reports it; writes need the agent
		return nil
	}
	return err
}

func (o *options) dbaAccount() mysql.DBA {
	dba := mysql.DBA{User: o.dba.user, Password: func() (string, error) { return "", nil }}
	dba.Inherited = func() (api.AdminLogin, error) { return mysql.InheritedAdmin(o.data) }
	if o.dba.password.Given() {
		dba.Password = o.token(&o.dba.password)
	}
	return dba
}
