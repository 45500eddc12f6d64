package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// The values of Config.Credentials.
const (
	fromEnvironment = "environment"
	fromFile        = "file"
	fromWebIdentity = "web-identity"
	fromContainer   = "container"
	fromInstance    = "instance"
)

// The variables by which the library's provider chooses its service.
const (
	identityFileVariable = "AWS_WEB_IDENTITY_TOKEN_FILE"
	relativeURIVariable  = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"
	fullURIVariable      = "AWS_CONTAINER_CREDENTIALS_FULL_URI"
)

const (
	renewalTimeout = 10 * time.Second
	renewalPause   = 10 * time.Second // after a failed renewal, while the old keys are valid
	rereadInterval = time.Minute      // of keys that name no expiry
)

// keyring gives the S3 client its keys, and renews them.
type keyring struct {
	name      string // of the source, for errors
	source    func(*credentials.CredContext) (credentials.Value, error)
	renewable bool
	service   onlyHost

	mu       sync.Mutex // not held during a renewal; the library runs one at a time
	keys     credentials.Value
	renewAt  time.Time
	rejected bool // by the storage
}

// newKeyring contacts no service. zero knows no address of its own for one, so only the operator's can be contacted.
func newKeyring(cfg Config) (k *keyring, err error) {
	k = &keyring{name: "the credential source " + cfg.Credentials, renewable: cfg.Credentials != "" && cfg.Credentials != fromEnvironment}
	switch {
	case cfg.Credentials != "" && cfg.AccessKeyID+cfg.SecretAccessKey+cfg.SessionToken != "":
		return nil, errors.New("a credential source takes no access key id, secret key or session token")
	case !k.renewable && cfg.CredentialsFrom != "":
		return nil, errors.New("only the credential sources file, web-identity, container and instance take a file or an address")
	}
	switch cfg.Credentials {
	case "":
		if cfg.AccessKeyID == "" || cfg.SecretAccessKey == "" {
			return nil, errors.New("an access key id and a secret key, or a credential source, are required for S3")
		}
		keys := credentials.Value{AccessKeyID: cfg.AccessKeyID, SecretAccessKey: cfg.SecretAccessKey, SessionToken: cfg.SessionToken}
		k.source = func(*credentials.CredContext) (credentials.Value, error) { return keys, nil }
	case fromEnvironment:
		k.name += " (AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)"
		k.source = new(credentials.EnvAWS).RetrieveWithCredContext
	case fromFile:
		if cfg.CredentialsFrom == "" {
			return nil, fmt.Errorf("%s needs the file's path in s3-credentials-from", k.name)
		}
		k.source = sharedFile(cfg.CredentialsFrom)
	case fromWebIdentity, fromContainer, fromInstance:
		if err := k.useService(cfg); err != nil {
			return nil, fmt.Errorf("%s %w", k.name, err)
		}
		return k, nil
	default:
		return nil, errors.New("a credential source is environment, file, web-identity, container or instance")
	}
	if _, err := k.fetch(context.Background()); err != nil { // local, so a mistake shows at the start
		return nil, err
	}
	return k, nil
}

// sharedFile reads the profile that AWS_PROFILE names.
func sharedFile(path string) func(*credentials.CredContext) (credentials.Value, error) {
	return func(cc *credentials.CredContext) (credentials.Value, error) {
		content, err := os.ReadFile(path)
		if err != nil {
			return credentials.Value{}, err
		}
		if bytes.Contains(content, []byte("credential_process")) { // the library would run it without a deadline
			return credentials.Value{}, fmt.Errorf("%s has a credential_process, and zero runs none", path)
		}
		profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
		keys, err := (&credentials.FileAWSCredentials{Filename: path, Profile: profile}).RetrieveWithCredContext(cc)
		if err != nil { // the parser's error quotes a line, which may be the secret
			return keys, fmt.Errorf("%s is no credentials file with keys in the profile %q", path, profile)
		}
		return keys, nil
	}
}

// useService makes sure that the library's provider, which goes by the environment, chooses the service that cfg names.
func (k *keyring) useService(cfg Config) error {
	origin, ok := parseOrigin(cfg.CredentialsFrom)
	if !ok {
		return errors.New("needs its service's address in s3-credentials-from, as https://HOST[:PORT] or http://HOST[:PORT]")
	}
	endpoint := origin.String()
	var conflicts []string
	switch relative, full := os.Getenv(relativeURIVariable), os.Getenv(fullURIVariable); cfg.Credentials {
	case fromWebIdentity:
		if os.Getenv(identityFileVariable) == "" {
			return errors.New("needs " + identityFileVariable)
		}
	case fromContainer:
		if relative+full == "" {
			return errors.New("needs " + relativeURIVariable + " or " + fullURIVariable)
		}
		endpoint += relative
		if relative == "" {
			endpoint = full
		}
		if u, err := url.Parse(endpoint); err != nil || u.Scheme != origin.Scheme || u.Host != origin.Host {
			return errors.New("finds another address in its variables than in s3-credentials-from")
		}
		conflicts = []string{identityFileVariable}
	case fromInstance:
		conflicts = []string{identityFileVariable, relativeURIVariable, fullURIVariable}
	}
	for _, name := range conflicts {
		if os.Getenv(name) != "" {
			return fmt.Errorf("conflicts with %s: unset that variable, or choose its source", name)
		}
	}
	caFile := ""
	if storage, _ := parseOrigin(cfg.Endpoint); storage == origin { // some S3 servers issue their own tokens
		caFile = cfg.CAFile
	}
	transport, err := newTransport(origin, caFile, stallTimeout)
	k.service = onlyHost{origin, transport}
	k.name += " at " + origin.Host
	k.source = (&credentials.IAM{Endpoint: endpoint}).RetrieveWithCredContext
	return err
}

// onlyHost refuses every request that is not for its origin, such as a redirect. The zero value refuses all.
type onlyHost struct {
	origin    url.URL
	transport *http.Transport
}

func (o onlyHost) RoundTrip(r *http.Request) (*http.Response, error) {
	if o.transport != nil && r.URL.Scheme == o.origin.Scheme && r.URL.Host == o.origin.Host {
		return o.transport.RoundTrip(r)
	}
	if r.Body != nil {
		_ = r.Body.Close() // it was never read
	}
	return nil, errors.New("this is not the address in s3-credentials-from")
}

func (k *keyring) close() {
	if k.service.transport != nil {
		k.service.transport.CloseIdleConnections()
	}
}

// fetch asks the source. Only a refusal of the identity wraps ErrDenied: other failures may pass.
func (k *keyring) fetch(ctx context.Context) (credentials.Value, error) {
	ctx, cancel := context.WithTimeout(ctx, renewalTimeout)
	defer cancel()
	keys, err := k.source(&credentials.CredContext{Context: ctx, Client: &http.Client{Transport: k.service}})
	if said, ok := errors.AsType[credentials.ErrorResponse](err); ok { // its message may repeat the token
		if code := said.STSError.Code; code == "AccessDenied" || code == "InvalidIdentityToken" {
			return keys, fmt.Errorf("%w: %s refuses the token (%s): check the role and its trust policy", ErrDenied, k.name, code)
		}
		err = fmt.Errorf("the service answers %.64q", said.STSError.Code)
	}
	switch {
	case err != nil:
		return keys, fmt.Errorf("%s gives no keys: %v", k.name, err)
	case keys.AccessKeyID == "" || keys.SecretAccessKey == "": // the library would go on without a signature
		return keys, fmt.Errorf("%s gives no keys", k.name)
	}
	keys.SignerType = credentials.SignatureV4
	return keys, nil
}

// RetrieveWithCredContext implements credentials.Provider. Keys are renewed at half of their life, and serve until their end if that fails.
func (k *keyring) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	ctx := context.Background()
	if cc != nil && cc.Context != nil {
		ctx = cc.Context
	}
	keys, err := k.fetch(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	switch left := k.keys.Expiration.Sub(now); {
	case err == nil && keys.Expiration.IsZero():
		k.keys, k.rejected, k.renewAt = keys, false, now.Add(rereadInterval)
	case err == nil:
		k.keys, k.rejected, k.renewAt = keys, false, now.Add(keys.Expiration.Sub(now)/2)
	case k.rejected || k.keys.AccessKeyID == "":
		return keys, err
	case k.keys.Expiration.IsZero():
		k.renewAt = now.Add(renewalPause)
	case left > 0:
		k.renewAt = now.Add(min(renewalPause, left))
	default:
		return keys, err
	}
	return k.keys, nil
}

// Retrieve implements credentials.Provider.
func (k *keyring) Retrieve() (credentials.Value, error) { return k.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (k *keyring) IsExpired() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.rejected || !time.Now().Before(k.renewAt)
}

// reject notes that the storage has refused the credentials, so that the next request fetches them again.
func (k *keyring) reject() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.rejected = true
}
