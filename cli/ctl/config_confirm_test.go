package ctl

import (
	"context"
	"encoding/json"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// versioned is a fake whose versions 1.0.2 and 1.0.3 have these contents. The second is live.
func versioned(old, live string) *fake {
	f := healthy()
	f.handlers[api.ConfigRollback] = f.handlers[api.ConfigPush]
	f.handlers[api.ConfigShow] = func(body []byte) (any, error) {
		var r api.ConfigShowRequest
		err := json.Unmarshal(body, &r)
		if r.ConfigID == oldConfig.ConfigID {
			return api.ConfigShowAnswer{ConfigInfo: oldConfig, Content: old}, err
		}
		return api.ConfigShowAnswer{ConfigInfo: liveConfig, Content: live}, err
	}
	return f
}

// typing runs zeroctl with that input, and returns the body of its write, if any.
func typing(ctx context.Context, f *fake, in io.Reader, terminal bool, args string) (o outcome, written string) {
	var out, errs lockedBuffer
	streams := Streams{In: in, InTTY: terminal, Out: &out, Err: &errs, LookupEnv: func(string) (string, bool) { return "", false }}
	code := Main(ctx, strings.Fields(args), streams, Dependencies{Connect: func(Connection) (Keepers, error) { return f, nil }})
	for _, c := range f.calls {
		if c.Write {
			written = c.Body
		}
	}
	return outcome{code, out.String(), errs.String()}, written
}

func TestRemovalsAreConfirmed(t *testing.T) {
	other := strings.NewReplacer("orders", "catalog", "name: app", "name: web").Replace(validConfig)
	for _, command := range []string{"config push " + writeFile(t, other), "config rollback", "config rollback 1.0.2"} {
		for _, test := range []struct {
			name, live, typed, flags  string
			terminal, asks, publishes bool
		}{
			{"yes", validConfig, "y\n", "", true, true, true},
			{"no", validConfig, "n\n", "", true, true, false},
			{"return", validConfig, "\n", "", true, true, false},
			{"end of input", validConfig, "", "", true, true, false},
			{"--yes", validConfig, "", " --yes", true, false, true},
			{"a script", validConfig, "n\n", "", false, false, true},
			{"nothing is removed", other, "n\n", "", true, false, true},
		} {
			got, written := typing(t.Context(), versioned(other, test.live), strings.NewReader(test.typed), test.terminal, command+test.flags)
			asked := strings.Contains(got.err, "removes host group orders") && strings.Contains(got.err, "removes user app") && strings.Contains(got.err, "[y/N]")
			if asked != test.asks || (written != "") != test.publishes || (got.code == ExitOK) != test.publishes {
				t.Errorf("%s, %s: %+v, wrote %q", command, test.name, got, written)
			}
			if compared := test.terminal && test.flags == "" || command == "config rollback"; test.publishes && strings.Contains(written, `"expect":"1.0.3"`) != compared {
				t.Errorf("%s, %s: wrote %s", command, test.name, written)
			}
		}
	}
}

func TestFirstPushAsksNothing(t *testing.T) {
	f := healthy()
	f.handlers[api.ConfigShow] = refuse(api.KeyMissing, "no version")
	if got, written := typing(t.Context(), f, strings.NewReader(""), true, "config push "+writeFile(t, validConfig)); got.code != ExitOK || written == "" {
		t.Errorf("%+v", got)
	}
}

// interrupted is a terminal on which the operator presses Ctrl-C.
type interrupted struct {
	cancel func()
	until  <-chan struct{}
}

func (i interrupted) Read([]byte) (int, error) {
	i.cancel()
	<-i.until
	return 0, io.EOF
}

func TestQuestionEndsWithCtrlC(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	f := versioned(strings.ReplaceAll(validConfig, "orders", "catalog"), validConfig)
	if got, written := typing(ctx, f, interrupted{cancel, t.Context().Done()}, true, "config rollback"); got.code == ExitOK || written != "" {
		t.Errorf("%+v, wrote %q", got, written)
	}
}

func TestSecondRollbackIsRefused(t *testing.T) {
	for args, publishes := range map[string]bool{"config rollback": false, "config rollback --yes": false, "config rollback 1.0.2": true} {
		f, live := versioned(validConfig, validConfig), liveConfig
		live.Of = "1.0.1"
		f.handlers[api.ConfigShow] = say(api.ConfigShowAnswer{ConfigInfo: live})
		got, written := typing(t.Context(), f, strings.NewReader(""), false, args)
		refused := got.code == ExitRefused && strings.Contains(got.err, "from 1.0.2 to 1.0.1, and another would bring 1.0.2 back")
		if (written != "") != publishes || refused == publishes {
			t.Errorf("%s: %+v, wrote %q", args, got, written)
		}
	}
}

func TestRemovalOfAServerIsConfirmed(t *testing.T) {
	fewer := strings.Replace(validConfig, "10.0.1.1:3306, ", "", 1)
	for _, command := range []string{"config push " + writeFile(t, fewer), "config rollback"} {
		got, written := typing(t.Context(), versioned(fewer, validConfig), strings.NewReader("n\n"), true, command)
		if written != "" || !strings.Contains(got.err, "takes 10.0.1.1:3306 out of host group orders") {
			t.Errorf("%s: %+v, wrote %q", command, got, written)
		}
	}
}

func TestRollbackNamesItsVersion(t *testing.T) {
	if got, _ := typing(t.Context(), versioned(validConfig, validConfig), nil, false, "config rollback"); !strings.Contains(got.out, "the content of version 1.0.2") {
		t.Errorf("%+v", got)
	}
}

func TestUndoneRotationIsConfirmed(t *testing.T) {
	head, users, _ := strings.Cut(validConfig, "users:")
	rotated := head + "users:" + regexp.MustCompile(`\$\{[^}]*\}`).ReplaceAllLiteralString(users, "${env:ROTATED}")
	for _, command := range []string{"config push " + writeFile(t, validConfig), "config rollback"} {
		got, written := typing(t.Context(), versioned(validConfig, rotated), strings.NewReader("n\n"), true, command)
		if written != "" || !strings.Contains(got.err, "replaces the password of user app") {
			t.Errorf("%s: %+v, wrote %q", command, got, written)
		}
	}
}
