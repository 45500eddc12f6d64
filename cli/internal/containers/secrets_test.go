package containers

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/trust"
)

var usual = Choices{Flavor: "mariadb", Host: "zero", Port: 3306, User: "app", Database: "shop"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// apiServer has the Secrets and claims of the namespace "shop".
type apiServer struct {
	sync.Mutex
	secrets map[string]object
	claims  string // the items of the list
	failing string // paths with this text get a load balancer's 404
}

func (s *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.Lock()
	defer s.Unlock()
	var secret object
	path := strings.TrimPrefix(r.RequestURI, "/api/v1/namespaces/shop/")
	switch {
	case r.Header.Get("Authorization") != "Bearer token":
		http.Error(w, `{"reason": "Unauthorized"}`, http.StatusUnauthorized)
	case s.failing != "" && strings.Contains(path, s.failing):
		http.NotFound(w, r)
	case path == "persistentvolumeclaims?labelSelector=zero-fleet%3Dzero":
		fmt.Fprintf(w, `{"items": [%s]}`, s.claims)
	case r.Method == http.MethodPost && json.NewDecoder(r.Body).Decode(&secret) == nil:
		if path += "/" + secret.Metadata.Name; s.secrets[path].Data != nil {
			http.Error(w, `{"reason": "AlreadyExists"}`, http.StatusConflict)
			return
		}
		s.secrets[path] = secret
		fallthrough
	case s.secrets[path].Data != nil:
		_ = json.NewEncoder(w).Encode(s.secrets[path])
	default:
		http.Error(w, `{"reason": "NotFound"}`, http.StatusNotFound)
	}
}

func inPod(t *testing.T, api *apiServer) Store {
	api.secrets = map[string]object{}
	return podOf(t, api)
}

func podOf(t *testing.T, api http.Handler) *Kubernetes {
	server := httptest.NewTLSServer(api)
	t.Cleanup(server.Close)
	parent, ca := Directory(t.TempDir()), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	must(t, parent.Create(t.Context(), "serviceaccount", Files{"ca.crt": ca, "token": []byte("token"), "namespace": []byte("shop")}))
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	k, err := InPod(t.Context(), "zero", parent, func(name string) (string, bool) {
		return map[string]string{"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port}[name], true
	})
	must(t, err)
	return k
}

func TestSecretsAreMadeOnceAndKept(t *testing.T) {
	for _, s := range []Store{Directory(t.TempDir()), inPod(t, new(apiServer))} {
		var runs sync.WaitGroup
		created := make(chan string, 8)
		for range 4 {
			runs.Go(func() {
				outcomes, err := Ensure(t.Context(), s, usual)
				if err != nil {
					t.Error(err)
				}
				for _, o := range outcomes {
					if o.Created {
						created <- o.Place
					}
				}
			})
		}
		runs.Wait()
		if len(created) != 2 {
			t.Errorf("%T: %d sets were created", s, len(created))
		}
		before, err := s.Read(t.Context(), FleetSet)
		must(t, err)
		_, err = trust.Parse(before[OperatorIdentity])
		must(t, err)
		_, err = dbserver.ParseAuthority(before.Text("replication.ca"))
		must(t, err)

		flavor, user, database := usual, usual, usual
		flavor.Flavor, user.User, database.Database = "mysql", "other", "other"
		for _, c := range []Choices{flavor, user, database} {
			if _, err := Ensure(t.Context(), s, c); !errors.Is(err, ErrRefused) {
				t.Errorf("%T with %+v: %v", s, c, err)
			}
		}
		_, err = Ensure(t.Context(), s, usual)
		must(t, err)
		if after, err := s.Read(t.Context(), FleetSet); err != nil || !reflect.DeepEqual(before, after) {
			t.Errorf("%T: the secrets have changed (%v)", s, err)
		}
	}
}

func TestNoNewCAUnlessTheFleetIsSurelyNew(t *testing.T) {
	for want, api := range map[string]*apiServer{
		"data-zero-db-1":             {claims: `{"metadata": {"name": "data-zero-db-1"}}`},
		"look for the volume claims": {failing: "persistentvolumeclaims"},
		"read Secret zero-fleet":     {failing: "secrets/zero-fleet"},
	} {
		if _, err := Ensure(t.Context(), inPod(t, api), usual); err == nil || !strings.Contains(err.Error(), want) || len(api.secrets) > 0 {
			t.Errorf("want %q and no Secret, got %v and %d", want, err, len(api.secrets))
		}
	}
}

func TestAnEmptyDirectoryIsFilledAndAnIncompleteOneRefused(t *testing.T) {
	d := Directory(t.TempDir())
	must(t, os.Mkdir(d.Place(FleetSet), 0o755))
	_, err := Ensure(t.Context(), d, usual)
	must(t, err)
	must(t, os.Remove(filepath.Join(d.Place(FleetSet), ProbePassword)))
	if _, err := Ensure(t.Context(), d, usual); !errors.Is(err, ErrRefused) {
		t.Errorf("without %s: %v", ProbePassword, err)
	}
}
