package binlog

import (
	"errors"
	"io"

	"github.com/zerokeeper/zero/agent/internal/atrest"
)

// Decrypt writes a server's binary log to w in plain text. keyFile is MySQL's keyring or MariaDB's
// file_key_management_filename, and password is MariaDB's file_key_management_filekey.
func Decrypt(w io.Writer, path, keyFile, password string) error {
	log, err := atrest.Open(path, atrest.Source{File: keyFile, Password: password}.Find)
	if err != nil {
		return err
	}
	if _, err = NewReader(log.All()); err == nil {
		_, err = io.Copy(w, log.All())
	}
	return errors.Join(err, log.Close())
}
