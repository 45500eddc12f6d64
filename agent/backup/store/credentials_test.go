package store

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func refuse(w http.ResponseWriter, status int, code, message string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}

func writeFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	is(t, os.WriteFile(path, []byte(content), 0o600), nil)
	return path
}

func open(t *testing.T, cfg Config) Store {
	t.Helper()
	cfg.Location = "s3://bucket/prefix"
	s, err := Open(cfg)
	is(t, err, nil)
	t.Cleanup(func() { s.Close() })
	return s
}

func says(t *testing.T, err, cause error, words string) {
	t.Helper()
	if !errors.Is(err, cause) || !strings.Contains(err.Error(), words) || strings.Contains(err.Error(), "hush") {
		t.Errorf("got %v, want %v with %q", err, cause, words)
	}
}

// issuer is a bucket and all three credential services. The bucket takes only the keys of the current generation.
type issuer struct {
	generation, asked atomic.Int32
	bucket, service   string
}

func newIssuer(t *testing.T) *issuer {
	i := &issuer{}
	i.bucket = serve(t, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		n := i.generation.Load()
		if !strings.Contains(r.Header.Get("Authorization"), fmt.Sprintf("Credential=id%d/", n)) || r.Header.Get("X-Amz-Security-Token") != fmt.Sprint("token", n) {
			refuse(w, http.StatusBadRequest, "ExpiredToken", "hush")
		}
	})
	i.service = serve(t, func(w http.ResponseWriter, r *http.Request) {
		n, expiry := i.generation.Load(), time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		instance := r.Header.Get("X-aws-ec2-metadata-token") == "session"
		switch route := r.Method + " " + r.URL.Path; {
		case route == "PUT /latest/api/token":
			fmt.Fprint(w, "session")
		case route == "GET /latest/meta-data/iam/security-credentials/" && instance:
			fmt.Fprint(w, "role")
		case route == "GET /latest/meta-data/iam/security-credentials/role" && instance, route == "GET /task" && r.Header.Get("Authorization") == "proof":
			i.asked.Add(1)
			fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"id%d","SecretAccessKey":"hush","Token":"token%[1]d","Expiration":%q}`, n, expiry)
		case route == "POST /" && r.FormValue("WebIdentityToken") == "proof" && r.FormValue("RoleArn") == "role":
			i.asked.Add(1)
			fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
				<AccessKeyId>id%d</AccessKeyId><SecretAccessKey>hush</SecretAccessKey><SessionToken>token%[1]d</SessionToken><Expiration>%s</Expiration>
				</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, n, expiry)
		default:
			refuse(w, http.StatusForbidden, "AccessDenied", "hush")
		}
	})
	return i
}

func write(t *testing.T, s Store) error { return PutJSON(t.Context(), s, "key", 1) }

func TestCredentialServices(t *testing.T) {
	proof := writeFile(t, "proof")
	for name, env := range map[string][]string{
		"instance":      nil,
		"web-identity":  {identityFileVariable, proof, "AWS_ROLE_ARN", "role"},
		"container":     {relativeURIVariable, "/task", "AWS_CONTAINER_AUTHORIZATION_TOKEN", "proof"},
		"container pod": {fullURIVariable, "SERVICE/task", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", proof},
	} {
		t.Run(name, func(t *testing.T) {
			i := newIssuer(t)
			for ; len(env) > 0; env = env[2:] {
				t.Setenv(env[0], strings.Replace(env[1], "SERVICE", i.service, 1))
			}
			s := open(t, Config{Endpoint: i.bucket, Credentials: strings.Fields(name)[0], CredentialsFrom: i.service})
			is(t, errors.Join(write(t, s), write(t, s)), nil)
			i.generation.Add(1)
			says(t, write(t, s), ErrUnavailable, "has expired")
			is(t, write(t, s), nil)
			if n := i.asked.Load(); n != 2 {
				t.Errorf("the service was asked %d times", n)
			}
		})
	}
}

func TestLocalCredentials(t *testing.T) {
	i := newIssuer(t)
	const profile = "[default]\n[backup]\naws_access_key_id = id%d\naws_secret_access_key = hush\naws_session_token = token%[1]d\n"
	file := writeFile(t, fmt.Sprintf(profile, 0))
	t.Setenv("AWS_PROFILE", "backup")
	t.Setenv("AWS_ACCESS_KEY_ID", "id0")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	t.Setenv("AWS_SESSION_TOKEN", "token0")
	_, err := Open(Config{Location: "s3://bucket", Endpoint: i.bucket})
	says(t, err, ErrConfig, "required") // nobody asked for the environment

	keys := open(t, Config{Endpoint: i.bucket, AccessKeyID: "id0", SecretAccessKey: "hush", SessionToken: "token0"})
	env := open(t, Config{Endpoint: i.bucket, Credentials: fromEnvironment})
	shared := open(t, Config{Endpoint: i.bucket, Credentials: fromFile, CredentialsFrom: file})
	is(t, errors.Join(write(t, keys), write(t, env), write(t, shared)), nil)
	i.generation.Add(1)
	is(t, os.WriteFile(file, fmt.Appendf(nil, profile, 1), 0o600), nil)
	says(t, write(t, keys), ErrDenied, "new session token")
	says(t, write(t, shared), ErrUnavailable, "has expired")
	is(t, write(t, shared), nil)
}

func TestBadCredentialSettings(t *testing.T) {
	i := newIssuer(t)
	for _, c := range []struct{ source, from, variable, value, want string }{
		{source: "vault", want: "environment, file"},
		{source: fromEnvironment, want: "AWS_ACCESS_KEY_ID"},
		{source: fromEnvironment, from: i.service, want: "only the credential sources"},
		{source: fromFile, want: "needs the file's path"},
		{source: fromFile, from: t.TempDir() + "/missing", want: "no such file"},
		{source: fromFile, from: writeFile(t, "[default]\nhush\n"), want: "no credentials file"},
		{source: fromFile, from: writeFile(t, "[default]\n"), want: "gives no keys"},
		{source: fromFile, from: writeFile(t, "[default]\ncredential_process = true x\n"), want: "runs none"},
		{source: fromInstance, want: "needs its service's address"},
		{source: fromContainer, variable: relativeURIVariable, value: "/task", want: "needs its service's address"},
		{source: fromWebIdentity, variable: identityFileVariable, value: os.DevNull, want: "needs its service's address"},
		{source: fromWebIdentity, from: i.service, want: identityFileVariable},
		{source: fromContainer, from: i.service, want: relativeURIVariable},
		{source: fromContainer, from: i.service, variable: fullURIVariable, value: i.bucket, want: "another address"},
		{source: fromInstance, from: i.service, variable: identityFileVariable, value: os.DevNull, want: "conflicts"},
	} {
		t.Run(c.source, func(t *testing.T) {
			if c.variable != "" {
				t.Setenv(c.variable, c.value)
			}
			_, err := Open(Config{Location: "s3://bucket", Endpoint: i.bucket, Credentials: c.source, CredentialsFrom: c.from})
			says(t, err, ErrConfig, c.want)
		})
	}
}

func TestFailingCredentialService(t *testing.T) {
	i := newIssuer(t)
	redirecting := serve(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, i.service+r.URL.Path, http.StatusTemporaryRedirect)
	})
	says(t, write(t, open(t, Config{Endpoint: i.bucket, Credentials: fromInstance, CredentialsFrom: redirecting})), ErrUnavailable, "not the address")
	t.Setenv(identityFileVariable, writeFile(t, "hush"))
	says(t, write(t, open(t, Config{Endpoint: i.bucket, Credentials: fromWebIdentity, CredentialsFrom: i.service})), ErrDenied, "refuses the token")
}

func TestKeysOutliveAFailedRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failure error
		began := time.Now()
		keys := credentials.New(&keyring{source: func(*credentials.CredContext) (credentials.Value, error) {
			return credentials.Value{AccessKeyID: time.Since(began).String(), SecretAccessKey: "hush", Expiration: time.Now().Add(time.Hour)}, failure
		}})
		down := errors.New("down")
		for _, c := range []struct {
			minute  time.Duration
			failure error
			issued  string
		}{{0, nil, "0s"}, {29, nil, "0s"}, {30, nil, "30m0s"}, {89, down, "30m0s"}, {90, down, ""}, {91, nil, "1h31m0s"}} {
			time.Sleep(time.Until(began.Add(c.minute * time.Minute)))
			failure = c.failure
			if got, err := keys.GetWithContext(nil); got.AccessKeyID != c.issued || (err != nil) != (c.issued == "") {
				t.Errorf("in minute %d: the keys of %q, %v", c.minute, got.AccessKeyID, err)
			}
		}
	})
}
