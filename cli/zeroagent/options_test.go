package main

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
)

func TestFlagsOfTasks(t *testing.T) {
	const base = "--dev --data d --keepers 127.0.0.1:1 --mysql 127.0.0.1:2 --password-ref a --replication-password-ref b "
	missing := "${file:" + t.TempDir() + "/missing}"
	for args, want := range map[string]string{
		"":                                      "",
		"--grpc :1 --grpc-token-ref t":          "",
		"--grpc :1":                             "add a token",
		"--grpc :1 --grpc-token-ref " + missing: "--grpc-token-ref",
		"--grpc :1 --grpc-tls-ca ca":            "need TLS",
		"--grpc-token-ref t":                    "need --grpc",
		"--clone-donate":                        "needs --listen",
		"--clone-stop-command x":                "needs --clone-start-command",
		"--clone-keep-old 0":                    "more than 0",
		"--clone-external-donor db:1":           "need each other",
		"--backup-continuous":                   "need --backup-storage",
		"--backup-storage here":                 "absolute path",
		"--backup-storage /not/mounted/yet":     "",
		"--backup-offset 3h":                    "less than --backup-every",
		"--backup-password-ref " + missing:      "--backup-password-ref",
		"--replication-tls-ca /not/mounted/yet": "",
		"--replication-tls-ca ca.pem":           "absolute path",
		"--replication-tls-cert /cert.pem":      "both or neither",
		"--rotate-logs-keep 0":                  "want 1",
	} {
		app, flags := new(options).app(), pflag.NewFlagSet("", pflag.ContinueOnError)
		if _, err := settings.New(app.Name, app.Flags, flags); err != nil {
			t.Fatal(err)
		}
		if err := flags.Parse(strings.Fields(base + args)); err != nil {
			t.Fatal(err)
		}
		if err := app.Validate(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}

// A clone within the group must not widen the host patterns that the operator chose.
func TestAccountsOfAClone(t *testing.T) {
	o := initOptions(t)
	o.backup.password = o.password
	for _, external := range []bool{false, true} {
		sql, err := o.accounts("", external)
		if err != nil || strings.Contains(sql, "@'%'") != external || !strings.Contains(sql, "'zero_backup'@'localhost'") {
			t.Errorf("external %t: %v: %s", external, err, sql)
		}
	}
}

func TestExposedCloneTokenIsReported(t *testing.T) {
	for _, c := range []struct {
		token    string
		donates  bool
		warnings int
	}{{"", true, 1}, {"peers", true, 1}, {"clones", true, 0}, {"", false, 0}} {
		var log strings.Builder
		o := options{dev: true, peerToken: daemon.NewSecret("peers"), clone: cloneOptions{token: daemon.NewSecret(c.token), donate: c.donates}}
		send := o.sentPeerToken(hclog.New(&hclog.LoggerOptions{Output: &log}))
		for range 2 {
			if token, err := send(); err != nil || token != "peers" || strings.Count(log.String(), "--clone-token-ref") != c.warnings {
				t.Errorf("%+v: sent %q, %v, and logged %q", c, token, err, &log)
			}
		}
	}
}
