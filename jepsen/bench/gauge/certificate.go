package main

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// certificate writes one certificate and key for the server, zeroproxy and sysbench. sysbench expects fixed file names in its working
// directory.
func certificate(dir string) (file string, err error) {
	cert, err := testkit.NewCertificate(testkit.CertificateConfig{Name: "mysqlbench"})
	if err != nil {
		return "", err
	}
	file = filepath.Join(dir, "tls.pem")
	errs := []error{cert.Write(file, file)}
	for _, name := range []string{"cacert.pem", "client-cert.pem", "client-key.pem"} {
		errs = append(errs, os.Symlink(file, filepath.Join(dir, name)))
	}
	return file, errors.Join(errs...)
}
