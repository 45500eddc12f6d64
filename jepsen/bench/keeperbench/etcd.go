package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// startEtcd starts a new cluster with etcd's defaults. Unless the plan is plain, members and clients prove themselves with TLS.
func startEtcd(ctx context.Context, p *plan, f *fleet.Fleet) ([]string, error) {
	ports, err := f.FreePorts(3 * members)
	if err != nil {
		return nil, err
	}
	scheme := "http"
	var memberFlags, loadFlags []string
	if !p.plain {
		scheme = "https"
		if memberFlags, loadFlags, err = etcdTLS(f.Dir()); err != nil {
			return nil, err
		}
	}
	var cluster, clients []string
	for i := range members {
		cluster = append(cluster, fmt.Sprintf("e%d=%s://127.0.0.1:%d", i+1, scheme, ports[members+i]))
		clients = append(clients, fmt.Sprintf("127.0.0.1:%d", ports[i]))
	}
	procs := make([]*fleet.Proc, members)
	for i := range members {
		name, peerURL, _ := strings.Cut(cluster[i], "=")
		clientURL, healthURL := scheme+"://"+clients[i], fmt.Sprintf("http://127.0.0.1:%d", ports[2*members+i])
		procs[i], err = f.NewProc(fleet.ProcConfig{
			Name: name, Path: filepath.Join(p.peers, "etcd"),
			Args: append([]string{"--name", name, "--data-dir", "data", "--initial-cluster", strings.Join(cluster, ","),
				"--listen-peer-urls", peerURL, "--initial-advertise-peer-urls", peerURL, "--listen-metrics-urls", healthURL,
				"--listen-client-urls", clientURL, "--advertise-client-urls", clientURL}, memberFlags...),
			Ready: func(ctx context.Context) error { return healthy(ctx, healthURL) },
		})
		if err != nil {
			return nil, err
		}
	}
	var wg sync.WaitGroup
	errs := make([]error, members)
	for i, proc := range procs { // concurrently: no member is ready alone
		wg.Go(func() { errs[i] = proc.Start(ctx) })
	}
	wg.Wait()
	return append([]string{filepath.Join(p.peers, "etcdload"), "--endpoints", strings.Join(clients, ",")}, loadFlags...), errors.Join(errs...)
}

// etcdTLS writes a CA, and one certificate for the members and the load. It returns their flags.
func etcdTLS(dir string) (member, load []string, err error) {
	authority, err := testkit.NewCertificate(testkit.CertificateConfig{Name: "etcd CA"})
	if err != nil {
		return nil, nil, err
	}
	leaf, err := testkit.NewCertificate(testkit.CertificateConfig{Issuer: authority})
	if err != nil {
		return nil, nil, err
	}
	ca, own := filepath.Join(dir, "etcd-ca.pem"), filepath.Join(dir, "etcd.pem")
	member = []string{
		"--tls-min-version", "TLS1.3",
		"--client-cert-auth", "--trusted-ca-file", ca, "--cert-file", own, "--key-file", own,
		"--peer-client-cert-auth", "--peer-trusted-ca-file", ca, "--peer-cert-file", own, "--peer-key-file", own,
	}
	return member, []string{"--ca", ca, "--identity", own}, errors.Join(authority.Write(ca, ca+".key"), leaf.Write(own, own))
}

// healthy is nil when the member has a leader.
func healthy(ctx context.Context, url string) error {
	status, body, err := fleet.Get(ctx, url+"/health")
	if err != nil {
		return err
	}
	return fleet.StatusOK(status, body)
}
