package core

import "testing"

func TestConfiguredTLSOnlyAdds(t *testing.T) {
	had := ReplicationTLS{Enabled: true, Verify: true, CA: "/ca", Cert: "/cert", Key: "/key", CAPath: "/cas", CRL: "/crl", Cipher: "HIGH"}
	for _, configured := range []ReplicationTLS{{}, {Enabled: true}, {Enabled: true, CA: "/ca"}} {
		if got := configured.over(had); got != had {
			t.Errorf("%+v makes it %+v", configured, got)
		}
	}
	want := had
	want.CA, want.Cert, want.Key = "/new", "/both.pem", ""
	if got := (ReplicationTLS{Enabled: true, CA: "/new", Cert: "/both.pem"}).over(had); got != want {
		t.Errorf("other files: %+v", got)
	}
}
