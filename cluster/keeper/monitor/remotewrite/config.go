package remotewrite

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/durable"
)

// Config describes the receiver. The zero value turns remote write off.
type Config struct {
	URL        string
	User       string // for basic authentication
	SecretFile string // holds User's password, or a bearer token if User is empty
	CAFile     string // replaces the system's certificate authorities
	Tenant     string // the header X-Scope-OrgID
}

// Validate checks the settings without reading their files. Its errors never quote the URL, which may hold a token.
func (c Config) Validate() error {
	u, err := url.Parse(c.URL)
	switch {
	case c == Config{}:
		return nil
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return errors.New("--remote-write-url: want a URL such as http://prometheus:9090/api/v1/write")
	case u.User != nil:
		return errors.New("--remote-write-url holds credentials; use --remote-write-user and --remote-write-secret-file")
	case c.User != "" && c.SecretFile == "":
		return errors.New("--remote-write-user needs --remote-write-secret-file")
	case strings.Contains(c.User, ":"):
		return errors.New("--remote-write-user: want a name without a colon")
	case c.CAFile != "" && u.Scheme != "https":
		return errors.New("--remote-write-ca-file needs an https URL")
	case strings.ContainsFunc(c.Tenant, unicode.IsControl):
		return errors.New("--remote-write-tenant: want a name without control characters")
	}
	return nil
}

// secret reads the password or token. It returns "" if there is no SecretFile.
func (c Config) secret() (string, error) {
	if c.SecretFile == "" {
		return "", nil
	}
	content, err := durable.Read(c.SecretFile)
	if err != nil {
		return "", fmt.Errorf("--remote-write-secret-file: %w", err)
	}
	secret := strings.TrimRight(conf.TrimBOM(string(content)), "\r\n")
	if secret == "" || strings.ContainsFunc(secret, unicode.IsControl) {
		return "", fmt.Errorf("--remote-write-secret-file: %s must hold one line of UTF-8 text", c.SecretFile)
	}
	return secret, nil
}
