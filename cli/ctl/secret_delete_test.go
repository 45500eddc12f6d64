package ctl

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func withSecret(name string) *fake {
	f := versioned(validConfig, validConfig+"# ${secret:backup.orders.identity.live}\n")
	f.handlers[api.SecretList] = say(api.SecretListAnswer{Secrets: []api.Secret{{Name: name, WhileUsed: name == "main.user.app.former"}}})
	f.handlers[api.SecretDelete] = say(struct{}{})
	return f
}

func TestSecretDeleteSaysWhatBreaks(t *testing.T) {
	for name, breaks := range map[string]string{
		"orders.replication": "zeroctl join", "orders.agent": "zeroctl join", "orders.tls": "zeroctl join", "probe": "zeroctl join",
		"backup.orders.identity.former": "cannot be restored", "backup.orders.s3_secret_key.former": "rollback", "main.user.app.former": "rollback",
		"main.user.app.unfinished": "user add", "removed.agent": "", "backup.orders.identity.live": "",
	} {
		for _, c := range []struct {
			typed, flags     string
			terminal, agrees bool
		}{{"n\n", "", true, false}, {"y\n", "", true, true}, {"", " --yes", true, true}, {"y\n", "", false, false}, {"", " --yes", false, true}} {
			got, written := typing(t.Context(), withSecret(name), strings.NewReader(c.typed), c.terminal, "secret delete "+name+c.flags)
			deletes := c.agrees || breaks == ""
			if (written != "") != deletes || (got.code == ExitOK) != deletes || !strings.Contains(got.err, breaks) || (got.err == "") != (breaks == "") {
				t.Errorf("%s, %+v: %+v, wrote %q", name, c, got, written)
			}
		}
	}
}

func TestASecretOfUnknownUseNeedsYes(t *testing.T) {
	f := withSecret("orders.agent")
	f.handlers[api.SecretList] = refuse(api.Forbidden, "no list")
	if got, written := typing(t.Context(), f, nil, false, "secret delete orders.agent"); written != "" || !strings.Contains(got.err, "needs --yes") {
		t.Errorf("%+v, wrote %q", got, written)
	}
	if got, written := typing(t.Context(), f, nil, false, "secret delete orders.agent --yes"); got.code != ExitOK || written == "" || !strings.Contains(got.err, "cannot tell") {
		t.Errorf("%+v, wrote %q", got, written)
	}
}

func TestDeletedSecretIsRecovered(t *testing.T) {
	for name, stores := range map[string]bool{"orders.replication": true, "orders.mistyped": false} {
		f := healthy()
		var stored []string
		f.handlers[api.SecretCreate] = func(body []byte) (any, error) {
			stored = append(stored, string(body))
			return struct{}{}, nil
		}
		f.handlers[api.SecretRecover] = func([]byte) (any, error) {
			if !slices.Contains(stored, `{"name":"`+name+`","value":"copy"}`) {
				return nil, api.Errorf(api.KeyMissing, "no such secret")
			}
			return api.SecretRecoverAnswer{Recovered: 1}, nil
		}
		if got, _ := typing(t.Context(), f, nil, false, "secret recover --name "+name+" "+writeFile(t, "copy\n")); (got.code == ExitOK) != stores {
			t.Errorf("%s: %+v, stored %q", name, got, stored)
		}
	}
}
