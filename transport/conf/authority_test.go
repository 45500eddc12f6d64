package conf

import (
	"strings"
	"testing"
)

const testAuthority = "" +
	"MIIBNDCB56ADAgECAhQKYEEkQust4mCwIDiSW/KmPLPrcTAFBgMrZXAwDzENMAsGA1UEAwwEdGVzdDAgFw0yNzAxMDEyMDA5MjVaGA8yMTI2MTIwODIwMDkyNVowDzENMAsGA1UEAwwE" +
	"dGVzdDAqMAUGAytlcAMhAMFVdQIBOvhbGvvpQHWadEZEoq0AIw1hJ1Vxj1Z9/1wco1MwUTAdBgNVHQ4EFgQU5rh3k0VU2UveG4bIk/3PV9aWZukwHwYDVR0jBBgwFoAU5rh3k0VU2Uve" +
	"G4bIk/3PV9aWZukwDwYDVR0TAQH/BAUwAwEB/zAFBgMrZXADQQBlRN3TSasJcyoOc5Urovs9dnQXfsI9ZU9ITgzRcLsD5NJrzNCcMwCjdX9yMdPvzINjmje8J3WwMTcDttbRV8cL"

func TestOnlyNewerProxiesSeeTheAuthority(t *testing.T) {
	const head = "basic: {config_name: c, user: u, password: '${env:P}'}\nhost_groups:\n- name: g\n  write: a:1,b:1\n  tls_authority: "
	sent := ForProxies([]byte(head + testAuthority + "\n"))
	if older := mustParse(t, string(newerComment.ReplaceAll(sent, []byte("$1")))).HostGroups[0]; older.TLSAuthority != "" || older.TLS {
		t.Errorf("an older proxy cannot serve\n%s", sent)
	}
	if ca, err := mustParse(t, string(FromKeepers(sent))).HostGroups[0].Authority(); err != nil || ca.Subject.CommonName != "test" {
		t.Errorf("a newer proxy has no CA (%v) in\n%s", err, sent)
	}
	for _, bad := range []string{"''", "/etc/ca.pem", testAuthority[:100], testAuthority + ".a2V5"} {
		if _, err := Parse([]byte(head+bad+"\n"), Options{}); err == nil || !strings.Contains(err.Error(), authorityKey) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}
