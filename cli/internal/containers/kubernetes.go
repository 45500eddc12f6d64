package containers

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"time"
)

const (
	// AccountParent holds the directory "serviceaccount" of a pod.
	AccountParent Directory = "/var/run/secrets/kubernetes.io"

	core           = "api/v1"
	requestTimeout = 15 * time.Second
	// maxAnswer bounds an answer of the API server, in bytes.
	maxAnswer = 8 << 20
	// fleetLabel is on the Secrets, and on the claims that the chart's StatefulSets create.
	fleetLabel = "zero-fleet"
)

var objectName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// Kubernetes keeps the sets in the Secrets NAME-fleet and NAME-app of a pod's namespace.
type Kubernetes struct {
	name, server, namespace string
	account                 Directory
	client                  *http.Client
}

// InPod uses the service account below parent, and the API server that the environment names.
func InPod(ctx context.Context, name string, parent Directory, lookupEnv func(string) (string, bool)) (*Kubernetes, error) {
	if !objectName.MatchString(name) {
		return nil, fmt.Errorf("the name %q: want at most 63 lower-case letters, digits and hyphens", name)
	}
	host, _ := lookupEnv("KUBERNETES_SERVICE_HOST")
	port, _ := lookupEnv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set: outside a pod, use --dir")
	}
	account, err := parent.Need(ctx, "serviceaccount", "ca.crt", "token", "namespace")
	if err != nil {
		return nil, fmt.Errorf("read the pod's service account: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(account["ca.crt"]) {
		return nil, errors.New("the pod's service account has no certificate in ca.crt")
	}
	return &Kubernetes{
		name: name, account: parent,
		server: "https://" + net.JoinHostPort(host, port), namespace: url.PathEscape(account.Text("namespace")),
		client: &http.Client{
			Timeout:       requestTimeout,
			Transport:     &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, DisableKeepAlives: true},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// object has the members of a Secret or a claim that matter here.
type object struct {
	Metadata struct {
		Name   string            `json:"name"`
		Labels map[string]string `json:"labels"`
	} `json:"metadata"`
	Data Files `json:"data"`
}

// Place implements Store.
func (k *Kubernetes) Place(set string) string { return "Secret " + k.name + "-" + set }

// Read implements Store.
func (k *Kubernetes) Read(ctx context.Context, set string) (Files, error) {
	var secret object
	err := k.call(ctx, http.MethodGet, k.in(core, "secrets/"+k.name+"-"+set), nil, &secret)
	return secret.Data, err
}

// Create implements Store. The Secret gets no instance label, by which a deployment tool would take it for its own and prune it.
func (k *Kubernetes) Create(ctx context.Context, set string, files Files) error {
	secret := object{Data: files}
	secret.Metadata.Name, secret.Metadata.Labels = k.name+"-"+set, map[string]string{fleetLabel: k.name}
	body, err := json.Marshal(secret)
	if err != nil {
		return err
	}
	return k.call(ctx, http.MethodPost, k.in(core, "secrets"), body, new(object))
}

// Volumes implements Store. A claim that somebody has prepared for the first start lacks the label.
func (k *Kubernetes) Volumes(ctx context.Context) (names []string, _ error) {
	var claims struct{ Items []object }
	if err := k.call(ctx, http.MethodGet, k.in(core, "persistentvolumeclaims?labelSelector="+url.QueryEscape(fleetLabel+"="+k.name)), nil, &claims); err != nil {
		return nil, fmt.Errorf("look for the volume claims of %s: %w", k.name, err)
	}
	for _, claim := range claims.Items {
		names = append(names, claim.Metadata.Name)
	}
	return names, nil
}

// in returns the path of a resource of the namespace.
func (k *Kubernetes) in(group, resource string) string {
	return "/" + group + "/namespaces/" + k.namespace + "/" + resource
}

func (k *Kubernetes) call(ctx context.Context, method, path string, body []byte, out any) error {
	account, err := k.account.Need(ctx, "serviceaccount", "token") // kubelet replaces it every hour
	if err != nil {
		return errors.New(err.Error()) // a missing file must not pass for a missing object
	}
	request, err := http.NewRequestWithContext(ctx, method, k.server+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + account.Text("token")}, "Content-Type": {"application/json"}, "Accept": {"application/json"}}
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := k.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer := json.NewDecoder(io.LimitReader(response.Body, maxAnswer))
	if response.StatusCode/100 == 2 {
		return answer.Decode(out)
	}
	var status struct{ Reason, Message string }
	switch err := answer.Decode(&status); {
	case err != nil:
		return fmt.Errorf("the Kubernetes API answers %s", response.Status)
	case status.Reason == "NotFound":
		return fmt.Errorf("%s: %w", status.Message, fs.ErrNotExist)
	case status.Reason == "AlreadyExists":
		return fmt.Errorf("%s: %w", status.Message, fs.ErrExist)
	}
	return fmt.Errorf("the Kubernetes API answers %s: %s", response.Status, status.Message)
}
