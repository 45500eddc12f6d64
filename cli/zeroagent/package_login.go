package main

import (
	"errors"
	"io/fs"
	"os"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
)

const debianCnf = "/etc/mysql/debian.cnf"

// packagePassword returns the password of debian-sys-maint in an option file, or "" unless that file is for the server at socket.
func packagePassword(file, socket string) (string, error) {
	login, err := dbserver.ClientLogin(file)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) { // an agent that is not root manages no package's server
		return "", nil
	}
	if err != nil || login.User != "debian-sys-maint" {
		return "", err
	}
	theirs, badTheirs := os.Stat(login.Socket)
	ours, badOurs := os.Stat(socket)
	switch err := errors.Join(badTheirs, badOurs); {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil || !os.SameFile(theirs, ours): // /var/run is a link to /run
		return "", err
	}
	return login.Password, nil
}
