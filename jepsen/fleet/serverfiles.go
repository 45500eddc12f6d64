package fleet

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/tuning"
)

// certificateLife is so long that status does not warn of an expiry.
const certificateLife = 10 * 365 * 24 * time.Hour

func newAuthority() (*testkit.Certificate, error) {
	return testkit.NewCertificate(testkit.CertificateConfig{Name: "the servers' CA", Hosts: []string{}, NotAfter: time.Now().Add(certificateLife)})
}

// CAFile has the CA of all the fleet's servers. The servers of a legacy fleet have no such file.
func (m *Maria) CAFile() string { return filepath.Join(m.optionDir(), "zero-ca.pem") }

func (m *Maria) optionDir() string { return filepath.Join(m.Dir(), "conf.d") }

// prepareAsSetup gives the server a certificate, setup's options, and a directory for the option file of its group's settings.
func (m *Maria) prepareAsSetup(ca *testkit.Certificate) error {
	own, err := testkit.NewCertificate(testkit.CertificateConfig{Name: m.host.IP(), Hosts: []string{m.host.IP()}, Issuer: ca, NotAfter: ca.Leaf.NotAfter})
	if err != nil {
		return err
	}
	if err := os.Mkdir(m.optionDir(), 0o755); err != nil {
		return err
	}
	settings, err := os.ReadFile(m.SettingsFile())
	if err != nil {
		return err
	}
	cert, key := filepath.Join(m.optionDir(), "zero-cert.pem"), filepath.Join(m.optionDir(), "zero-key.pem")
	options := append(shippedOptions(m.Flavor()), "ssl_cert = "+cert, "ssl_key = "+key, "ssl_ca = "+m.CAFile(), "!includedir "+m.optionDir())
	settings = append(settings, "\n[mysqld]\n"+strings.Join(options, "\n")+"\n"...)
	m.authority = ca
	if err := m.writeTuning(); err != nil {
		return err
	}
	return errors.Join(own.Write(cert, key), os.WriteFile(m.CAFile(), ca.CertPEM, 0o644), os.WriteFile(m.SettingsFile(), settings, 0o600))
}

// writeTuning lets the server start with its group's settings, as setup's first server does.
func (m *Maria) writeTuning() (err error) {
	values := map[string]string{}
	for name, value := range shipped.group()["settings"].(keys) {
		if values[name], err = tuning.Resolve(m.Flavor(), name, value.(string), 0); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(m.optionDir(), tuning.FileName), tuning.File(values, 0), 0o644)
}
