package store

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func TestBadSettings(t *testing.T) {
	for i, change := range []func(*Config){
		func(c *Config) { c.Location = "relative" },
		func(c *Config) { c.Location = "/with/an/endpoint" },
		func(c *Config) { c.Location = "s3://" },
		func(c *Config) { c.Location = "s3://id:hush@bucket" },
		func(c *Config) { c.Location = "s3://bucket/../other" },
		func(c *Config) { c.Endpoint = "" },
		func(c *Config) { c.Endpoint = "127.0.0.1:9000" },
		func(c *Config) { c.Endpoint = "https://id:hush@127.0.0.1" },
		func(c *Config) { c.Endpoint += "/bucket" },
		func(c *Config) { c.AccessKeyID = "" },
		func(c *Config) { c.CAFile = os.DevNull },
	} {
		cfg := Config{Location: "s3://bucket", Endpoint: "https://127.0.0.1", AccessKeyID: "id", SecretAccessKey: "hush"}
		_, err := Open(cfg)
		is(t, err, nil)
		change(&cfg)
		if _, err := Open(cfg); !errors.Is(err, ErrConfig) || strings.Contains(err.Error(), "hush") {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func TestDirectory(t *testing.T) {
	ctx, d, key := t.Context(), directory(t.TempDir()+"/mount"), "a/"+Name("../b")
	var text string
	is(t, PutJSON(ctx, d, key, "old"), ErrNoBucket)
	_, err := d.List(ctx, "a")
	is(t, err, ErrNoBucket)
	is(t, os.Mkdir(string(d), 0o700), nil)
	is(t, GetJSON(ctx, d, key, &text), ErrNotFound)
	is(t, PutJSON(ctx, d, key, "old"), nil)
	is(t, d.Put(ctx, key, iotest.ErrReader(io.ErrUnexpectedEOF)), io.ErrUnexpectedEOF)
	is(t, GetJSON(ctx, d, key, &text), nil)
	is(t, GetJSON(ctx, d, key, new(int)), ErrCorrupt)

	left := d.path(partialDir + "/killed")
	is(t, os.WriteFile(left, nil, 0o600), nil)
	if objects, err := d.List(ctx, ""); err != nil || len(objects) != 1 || objects[0].Key != key {
		t.Fatalf("listed %v, %v", objects, err)
	}
	is(t, os.Chtimes(left, time.Time{}, time.Now().Add(-2*abandoned)), nil)
	is(t, PutJSON(ctx, d, key, "new"), nil)
	is(t, os.Remove(left), os.ErrNotExist)

	is(t, errors.Join(d.Delete(ctx, key), d.Delete(ctx, key)), nil)
	for _, key := range []string{"", "../out", "/a", "a//b", ".partial/a"} {
		if PutJSON(ctx, d, key, "") == nil {
			t.Errorf("stored %q", key)
		}
	}
}

func TestSilentServer(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer server.Close()
	transport, err := newTransport(url.URL{Host: "127.0.0.1"}, "", 50*time.Millisecond)
	is(t, err, nil)
	_, err = (&http.Client{Transport: transport}).Get(server.URL)
	is(t, err, os.ErrDeadlineExceeded)
}
