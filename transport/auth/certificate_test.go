package auth

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestOwnCertificateStays(t *testing.T) {
	dir := t.TempDir()
	first, err := Own(dir, "p1", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	again, err := Own(dir, "p1", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range first.pairs {
		if !bytes.Equal(p.current.Certificate[0], again.pairs[i].current.Certificate[0]) {
			t.Errorf("%s was made again", p.certFile)
		}
		if info, err := os.Stat(p.keyFile); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", p.keyFile, info.Mode(), err)
		}
	}
	if left := time.Until(first.Expiry()); left < ownSpare {
		t.Errorf("it ends in %s", left)
	}
	if err := os.WriteFile(filepath.Join(dir, "tls.pem"), []byte("half a f"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Own(dir, "p1", hclog.NewNullLogger()); err == nil || !strings.Contains(err.Error(), "tls.pem") {
		t.Errorf("a damaged file: %v", err)
	}
}

// TestOldClientsGetRSA: a client that knows no elliptic curves is shown the other certificate.
func TestOldClientsGetRSA(t *testing.T) {
	c, err := Own(t.TempDir(), "p1", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		hello tls.ClientHelloInfo
		want  int
	}{
		"modern": {tls.ClientHelloInfo{SupportedVersions: []uint16{tls.VersionTLS13}, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256, tls.PSSWithSHA256},
			SupportedCurves: []tls.CurveID{tls.CurveP256}}, 0},
		"old": {tls.ClientHelloInfo{SupportedVersions: []uint16{tls.VersionTLS11}, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_256_CBC_SHA}}, 1},
	} {
		got, err := c.Get(&tt.hello)
		if err != nil || got != c.pairs[tt.want].current {
			t.Errorf("%s: not the certificate %d, %v", name, tt.want, err)
		}
	}
}

func TestCertificateIsReadAgain(t *testing.T) {
	one, other, file := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "live.pem")
	var texts [2][]byte
	for i, dir := range []string{one, other} {
		if _, err := Own(dir, "p1", hclog.NewNullLogger()); err != nil {
			t.Fatal(err)
		}
		var err error
		if texts[i], err = os.ReadFile(filepath.Join(dir, "tls.pem")); err != nil {
			t.Fatal(err)
		}
	}
	changed := time.Now().Add(-time.Hour)
	write := func(text []byte) {
		t.Helper()
		changed = changed.Add(time.Minute)
		if err := errors.Join(os.WriteFile(file, text, 0o600), os.Chtimes(file, changed, changed)); err != nil {
			t.Fatal(err)
		}
	}
	write(texts[0])
	var log bytes.Buffer
	c, err := Load(file, file, hclog.New(&hclog.LoggerOptions{Output: &log}))
	if err != nil {
		t.Fatal(err)
	}
	shown := func() []byte {
		c.pairs[0].looked = time.Time{} // a second has passed
		cert, err := c.Get(nil)
		if err != nil {
			t.Fatal(err)
		}
		return cert.Certificate[0]
	}
	first := shown()
	write(texts[1][:200])
	for range 2 {
		if !bytes.Equal(shown(), first) {
			t.Error("half a file took the place of a good one")
		}
	}
	if strings.Count(log.String(), "the former one stays") != 1 {
		t.Errorf("a file that cannot be used was not told once:\n%s", log.String())
	}
	write(texts[1])
	if bytes.Equal(shown(), first) {
		t.Error("the new certificate is not shown")
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	shown() // the last good one
}

func TestBadFiles(t *testing.T) {
	dir := t.TempDir()
	empty := filepath.Join(dir, "empty.pem")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(filepath.Join(dir, "none"), empty, hclog.NewNullLogger()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	if _, err := Load(empty, empty, hclog.NewNullLogger()); err == nil {
		t.Error("an empty file is a certificate")
	}
	if _, err := ReadCA(empty); err == nil || !strings.Contains(err.Error(), empty) {
		t.Errorf("an empty CA: %v", err)
	}
}

func TestFilesFromWindows(t *testing.T) {
	own, err := Own(t.TempDir(), "p1", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	file := own.pairs[0].certFile
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for want, content := range map[string]string{
		"<nil>":  strings.NewReplacer("-----BEGIN", "\ufeff-----BEGIN", "\n", "\r\n").Replace(string(text)),
		"UTF-16": "\xfe\xff\x00" + strings.Join(strings.Split(string(text), ""), "\x00"),
	} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, caErr := ReadCA(file)
		_, pairErr := ReadKeyPair(file, file)
		if got := fmt.Sprint(caErr, pairErr); strings.Count(got, want) != 2 {
			t.Errorf("got %s, want %s twice", got, want)
		}
	}
}
