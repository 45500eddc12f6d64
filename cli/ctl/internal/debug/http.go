package debug

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/conf"
)

// httpPorts are the daemons' HTTP ports that a debug bundle asks, with what they demand.
type httpPorts struct {
	addresses    []string
	ca, tokenRef string

	tls   *tls.Config // nil: plain
	token string
}

func (p *httpPorts) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&p.addresses, "http", nil, "also ask these HTTP ports of daemons, as `host:port,...`")
	cmd.Flags().StringVar(&p.ca, "http-ca", "", "ask them with TLS, and verify them by the authorities in this PEM `file`")
	cmd.Flags().StringVar(&p.tokenRef, "http-token-ref", "", "their reader token, as `${file:/path}` or ${env:NAME}; of several, the first")
}

// open checks the flags, and reads the files that they name.
func (p *httpPorts) open(getenv func(string) (string, bool)) error {
	for _, address := range p.addresses {
		if err := connection.CheckAddress(address); err != nil {
			return exit.Usagef("--http: %w", err)
		}
	}
	if p.ca != "" {
		roots, err := auth.ReadCA(p.ca)
		if err != nil {
			return exit.BadInputf("--http-ca: %w", err)
		}
		p.tls = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	}
	if p.tokenRef == "" {
		return nil
	}
	firstWord := func(path string) ([]byte, error) {
		content, err := os.ReadFile(path)
		for word := range bytes.FieldsSeq([]byte(conf.TrimBOM(string(content)))) {
			return word, err
		}
		return nil, err
	}
	token, err := conf.ResolveSecret(p.tokenRef, firstWord, getenv, false)
	if err != nil {
		return exit.BadInputf("--http-token-ref: %w", err)
	}
	p.token = token.Reveal()
	return nil
}

// fromHTTP stores what the daemons' HTTP ports tell a reader. That needs no keeper.
func (c *collector) fromHTTP(ctx context.Context, ports *httpPorts) {
	for _, address := range ports.addresses {
		for page, file := range map[string]string{"/version": "version.txt", "/readyz?verbose": "ready.txt", "/metrics": "metrics.txt"} {
			c.ask(ctx, func(ctx context.Context) {
				text, err := ports.get(ctx, address+page)
				c.add("http/"+fileName(address)+"/"+file, text, err)
			})
		}
	}
}

func (p *httpPorts) get(ctx context.Context, page string) ([]byte, error) {
	scheme := "http://"
	if p.tls != nil {
		scheme = "https://"
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+page, nil)
	if err != nil {
		return nil, err
	}
	if p.token != "" {
		req.Header.Set("Authorization", "Bearer "+p.token)
	}
	resp, err := (&http.Transport{DisableKeepAlives: true, TLSClientConfig: p.tls}).RoundTrip(req) // follows no redirect
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK, http.StatusServiceUnavailable: // a daemon that is not ready says why
		return io.ReadAll(io.LimitReader(resp.Body, lookup.MaxDaemonText))
	case http.StatusUnauthorized:
		return nil, fmt.Errorf("%s: give a reader token with --http-token-ref", resp.Status)
	case http.StatusForbidden:
		return nil, fmt.Errorf("%s: if the port wants TLS, give --http-ca", resp.Status)
	}
	return nil, errors.New(resp.Status)
}
