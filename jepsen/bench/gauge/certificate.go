package gauge

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// Certificate writes a self-signed certificate and its key into one file in dir.
func Certificate(dir string) (file string, err error) {
	cert, err := testkit.NewCertificate(testkit.CertificateConfig{Name: "benchmark"})
	if err != nil {
		return "", err
	}
	file = filepath.Join(dir, "tls.pem")
	return file, cert.Write(file, file)
}

// SysbenchTLS writes the files that sysbench expects in its working directory. sysbench shows that certificate, so the server
// must trust it.
func SysbenchTLS(dir, cert, key string, trusted ...string) error {
	var all []byte
	for _, file := range trusted {
		one, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		all = append(all, one...)
	}
	return errors.Join(os.WriteFile(filepath.Join(dir, "cacert.pem"), all, 0o600),
		os.Symlink(cert, filepath.Join(dir, "client-cert.pem")), os.Symlink(key, filepath.Join(dir, "client-key.pem")))
}

// SysbenchTLSAs is SysbenchTLS with the certificate of one of a fleet's servers.
func SysbenchTLSAs(dir string, server *fleet.Maria, trusted ...string) error {
	files := filepath.Dir(server.CAFile())
	return SysbenchTLS(dir, filepath.Join(files, "zero-cert.pem"), filepath.Join(files, "zero-key.pem"), append(trusted, server.CAFile())...)
}
