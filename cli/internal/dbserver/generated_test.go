package dbserver

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// recertifies requires that proxies can verify the running server, and that its direct clients notice nothing.
func (s loadSite) recertifies(t *testing.T) {
	server := s.prospect(t)
	if can := server.Found.CanRecertify(); can != (server.Found.Flavor() == mysql.MySQL) {
		t.Fatalf("CanRecertify is %t", can)
	} else if !can {
		return
	}
	server.IP, _, _ = net.SplitHostPort(s.Addr())
	text, err := NewAuthority()
	must(t, err)
	ca, err := ParseAuthority(text)
	must(t, err)
	must(t, s.root.Exec(t.Context(), "SET sql_log_bin = 0", "CREATE USER careful IDENTIFIED BY 'x' REQUIRE SSL", "CREATE USER certified IDENTIFIED BY 'x' REQUIRE X509",
		"SET GLOBAL super_read_only = 1")) // as on a replica
	for range 2 { // an interrupted step is repeated
		must(t, server.Recertify(t.Context(), s.root, ca))
	}
	must(t, s.root.Exec(t.Context(), "SET GLOBAL read_only = 0"))
	peer, err := visitAs(t.Context(), s.Addr(), "careful", "x", true)
	must(t, err)
	must(t, ca.Verify(peer))
	if peer.Executed != server.Found.Executed {
		t.Errorf("it has written %s", peer.Executed)
	}

	logIn := func(args ...string) error {
		client := exec.CommandContext(t.Context(), testkit.MySQLProgram("mysql"), append([]string{"--no-defaults", "-h", server.IP, fmt.Sprint("-P", s.Port()), "-px", "-eDO 1"}, args...)...)
		client.Dir = s.DataDir()
		if said, err := client.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %s", args, said)
		}
		return nil
	}
	must(t, logIn("-ucareful", "--ssl-mode=VERIFY_IDENTITY", "--ssl-ca="+server.CAFile()))
	must(t, logIn("-ucareful", "--ssl-mode=VERIFY_CA", "--ssl-ca=ca.pem", "--tls-version=TLSv1.2", "--ssl-cipher=ECDHE-RSA-AES128-GCM-SHA256"))
	must(t, logIn("-ucertified", "--ssl-mode=VERIFY_CA", "--ssl-ca=ca.pem", "--ssl-cert=client-cert.pem", "--ssl-key=client-key.pem"))

	certificate, key, err := ca.sign(&x509.Certificate{Subject: pkix.Name{CommonName: "client"}})
	must(t, err)
	chain, err := os.ReadFile(server.file(certificateFile))
	must(t, err)
	file := filepath.Join(t.TempDir(), "client.pem")
	must(t, os.WriteFile(file, slices.Concat(encodePEM("CERTIFICATE", certificate), chain, encodePEM("EC PRIVATE KEY", key)), 0o600))
	if err := logIn("-ucertified", "--ssl-cert="+file, "--ssl-key="+file); err == nil {
		t.Error("a certificate of the group's CA satisfies REQUIRE X509")
	} else {
		t.Log(err)
	}
}
