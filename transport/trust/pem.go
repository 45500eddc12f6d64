package trust

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"

	"github.com/zerokeeper/zero/transport/durable"
)

var byteOrderMark = []byte("\ufeff")

// bundle is the content of a PEM file.
type bundle struct {
	keys         []crypto.Signer
	certificates []*x509.Certificate
}

func newKey() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

func parseBundle(data []byte) (bundle, error) {
	var b bundle
	data = bytes.TrimPrefix(data, byteOrderMark)
	blocks := 0
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		blocks++
		switch {
		case block.Type == "CERTIFICATE":
			c, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				return bundle{}, fmt.Errorf("certificate %d cannot be read: %w", len(b.certificates)+1, err)
			}
			b.certificates = append(b.certificates, c)
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			key, err := parseKey(block)
			if err != nil {
				return bundle{}, err
			}
			b.keys = append(b.keys, key)
		}
	}
	switch begun := bytes.Count(data, []byte("-----BEGIN")); {
	case begun == 0 && bytes.Contains(data, []byte("B\x00E\x00G\x00I\x00N")):
		return bundle{}, errors.New("the text is UTF-16; save the file as UTF-8")
	case begun == 0:
		return bundle{}, errors.New("it holds no PEM block")
	case begun != blocks:
		return bundle{}, errors.New("a PEM block is cut off or damaged")
	}
	return b, nil
}

func parseKey(block *pem.Block) (crypto.Signer, error) {
	if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
		return nil, errors.New("the key has a passphrase; store it without one")
	}
	var key any
	var err error
	switch block.Type {
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	case "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	default:
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	if err != nil {
		return nil, fmt.Errorf("the key cannot be read: %w", err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a key of type %T cannot sign", key)
	}
	return signer, nil
}

func (b bundle) encode() []byte {
	var out []byte
	for _, key := range b.keys {
		der, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			panic(err) // x509 has made or parsed every key of a bundle
		}
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...)
	}
	for _, c := range b.certificates {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return out
}

// readSecret reads a file that only its owner and its group may use, or that Kubernetes has mounted for this container.
func readSecret(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	hasModes := runtime.GOOS != "windows" // it reports 0666 for every writable file
	if mode := info.Mode().Perm(); hasModes && info.Mode().IsRegular() && mode&0o006 != 0 && !mountedSecret(path) {
		return nil, fmt.Errorf("%s holds a secret and has the mode %04o, which lets every user in: run chmod o-rw %s", path, mode, path)
	}
	return durable.Read(path)
}

func readBundle(path string, read func(string) ([]byte, error)) (bundle, error) {
	data, err := read(path)
	if err != nil {
		return bundle{}, err
	}
	b, err := parseBundle(data)
	if err != nil {
		return bundle{}, fmt.Errorf("%s: %w", path, err)
	}
	return b, nil
}
