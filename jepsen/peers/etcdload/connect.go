package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// connector makes clients of etcd.
type connector struct {
	tls *tls.Config // nil: plain
}

// newConnector reads the PEM files for TLS. An empty caFile means none.
func newConnector(caFile, identityFile string) (connector, error) {
	if caFile == "" {
		return connector{}, nil
	}
	ca, err := os.ReadFile(caFile)
	if err != nil {
		return connector{}, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return connector{}, fmt.Errorf("%s has no certificate", caFile)
	}
	own, err := tls.LoadX509KeyPair(identityFile, identityFile)
	if err != nil {
		return connector{}, err
	}
	return connector{&tls.Config{MinVersion: tls.VersionTLS13, RootCAs: roots, Certificates: []tls.Certificate{own}}}, nil
}

func (e connector) connect(endpoints ...string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: requestTimeout, TLS: e.tls})
}
