package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/backup/binlog"
)

// decryptCommand reads the saved copies of encrypted binary logs, which the servers' own programs refuse.
func decryptCommand() *cobra.Command {
	var file, keys, password string
	cmd := &cobra.Command{
		Use:   "decrypt-binlog",
		Short: "Print an encrypted binary log in plain text, for mysqlbinlog or mariadb-binlog",
		Long: `Decrypts a file that was written with binlog_encryption or encrypt_binlog, such as a saved
copy of errant transactions. It needs the server's key file, and no running server.`,
		Example: "  zeroagent decrypt-binlog --file binlog.000007 --key-file /var/lib/mysql-keyring/keys | mysqlbinlog -v -",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" || keys == "" {
				return errors.New("give --file and --key-file")
			}
			if password != "" {
				password = "FILE:" + password
			}
			return binlog.Decrypt(cmd.OutOrStdout(), file, keys, password)
		},
	}
	cmd.Flags().StringVar(&file, "file", "", "`path` of the binary log")
	cmd.Flags().StringVar(&keys, "key-file", "", "`path` of MySQL's keyring, or MariaDB's file_key_management_filename")
	cmd.Flags().StringVar(&password, "filekey-file", "", "`path` of a file with the password, if MariaDB's key file is encrypted")
	return cmd
}
