package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// scene is one test's view of the release "zero" in a namespace.
type scene struct {
	*testing.T
	namespace        string
	account          string // the application's Secret
	servers, proxies int    // how many a healthy fleet has
}

func newScene(t *testing.T, namespace string) *scene {
	if labDir == "" {
		t.Skip("make kubernetes runs this test")
	}
	s := &scene{T: t, namespace: namespace, account: "zero-app", servers: 3, proxies: 2}
	t.Cleanup(func() {
		if t.Failed() {
			s.keepEvidence()
			if !*keep {
				s.must(removeNamespace(namespace))
			}
		}
	})
	return s
}

// installed returns the shared release once it is healthy.
func installed(t *testing.T) *scene {
	s := newScene(t, *namespace)
	if s.text(s.helm("list", "--short")) == "" {
		s.emptyNamespace()
		s.install()
	}
	s.awaitHealth()
	return s
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *scene) text(out string, err error) string {
	s.Helper()
	if err != nil {
		s.Fatalf("%v\n%s", err, out)
	}
	return out
}

// await checks once a second, because most checks start kubectl.
func (s *scene) await(what string, check func() error) {
	s.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := testkit.Poll(ctx, time.Second, func(context.Context) error { return check() }); err != nil {
		s.Fatalf("waiting for %s: %v", what, err)
	}
}

// figure logs a line, which the end of the run repeats.
func (s *scene) figure(format string, args ...any) {
	s.Helper()
	s.Logf(format, args...)
	figures = append(figures, fmt.Sprintf("%-28s %s", strings.TrimPrefix(s.Name(), "Test"), fmt.Sprintf(format, args...)))
}

func (s *scene) kubectl(args ...string) (string, error) {
	return run(append([]string{"kubectl", "-n", s.namespace}, args...)...)
}

func (s *scene) helm(args ...string) (string, error) {
	return run(append([]string{"helm", "-n", s.namespace}, args...)...)
}

func (s *scene) zeroctl(args ...string) (string, error) {
	return s.kubectl(append([]string{"exec", "zero-keeper-0", "--", "zeroctl"}, args...)...)
}

func (s *scene) ask(answer any, args ...string) {
	s.Helper()
	s.must(json.Unmarshal([]byte(s.text(s.zeroctl(append(args, "-o", "json")...))), answer))
}

func (s *scene) lab(args ...string) string {
	s.Helper()
	return s.text(run(append([]string{"lab"}, args...)...))
}

// field returns what a JSONPath selects of an object.
func (s *scene) field(object, path string) string {
	s.Helper()
	return s.text(s.kubectl("get", object, "-o", "jsonpath={"+path+"}"))
}

func (s *scene) secret(name string) (files map[string][]byte) {
	s.must(json.Unmarshal([]byte(s.field("secret/"+name, ".data")), &files))
	return files
}

// emptyNamespace makes the namespace anew. It admits only pods of the strictest Pod Security Standard.
func (s *scene) emptyNamespace() {
	s.must(removeNamespace(s.namespace))
	s.text(s.kubectl("create", "namespace", s.namespace))
	s.text(s.kubectl("label", "namespace", s.namespace, "pod-security.kubernetes.io/enforce=restricted"))
}

func (s *scene) install() {
	s.text(s.helm(append([]string{"install", "zero", chart}, labValues()...)...))
}

// labValues returns helm's flags for some values, and for those that every release here needs.
func labValues(values ...string) (args []string) {
	for _, value := range values {
		args = append(args, "--set="+value)
	}
	for _, pods := range []string{"keeper", "database"} { // their volumes are directories on this machine's disk
		args = append(args, "--set="+pods+".env[0].name=ZERO_UNWATCHED_DISKS,"+pods+".env[0].value=all")
	}
	if *flavor != "mariadb" {
		args = append(args, "--set=database.flavor="+*flavor)
	}
	return args
}

// upgrade changes some values, and waits for the rollouts.
func (s *scene) upgrade(values ...string) {
	s.Helper()
	args := []string{"upgrade", "zero", chart, "--reuse-values", "--wait", "--wait-for-jobs"}
	for _, value := range values {
		args = append(args, "--set="+value)
	}
	s.text(s.helm(args...))
	s.awaitHealth()
}

type status struct {
	Healthy bool
	Trouble []string
	api.ClusterViewAnswer
}

// status succeeds for an unhealthy fleet too, if it has a leader and its host group.
func (s *scene) status() (st status, _ error) {
	out, err := s.zeroctl("status", "-o", "json")
	if json.Unmarshal([]byte(out), &st) != nil || len(st.Groups) != 1 {
		return st, fmt.Errorf("the status has no host group: %q, %v", st.Trouble, err)
	}
	return st, nil
}

func (s *scene) group() (g api.Group) {
	s.Helper()
	s.await("the status", func() error {
		st, err := s.status()
		if err == nil {
			g = st.Groups[0]
		}
		return err
	})
	return g
}

// primary returns the name of the primary's pod.
func (s *scene) primary() string {
	name, _, _ := strings.Cut(s.group().Primary, ".")
	return name
}

func (s *scene) replica() string {
	if s.primary() == "zero-db-1" {
		return "zero-db-2"
	}
	return "zero-db-1"
}

func (s *scene) switches() []api.Switch {
	var list struct{ Switches []api.Switch }
	s.ask(&list, "switch", "list", "--limit=100")
	return list.Switches
}

// awaitHealth waits until every pod is ready, and the fleet is complete and has no warning.
// It acknowledges a failover, as an operator would, but only once the pods have recovered.
func (s *scene) awaitHealth() {
	s.Helper()
	s.await("a healthy fleet", func() error {
		ready := 0
		for _, p := range s.pods("keeper,db,proxy") {
			if !p.ready() {
				return fmt.Errorf("%s is not ready", p.Metadata.Name)
			}
			ready++
		}
		st, err := s.status()
		if err != nil {
			return err
		}
		if st.Groups[0].AckPending != nil {
			_, err := s.zeroctl("switch", "ack", st.Groups[0].AckPending.Switch, "--reason=test")
			return errors.Join(errors.New("a failover awaits its acknowledgement"), err)
		}
		if !st.Healthy {
			return fmt.Errorf("%q", st.Trouble)
		}
		voters := slices.DeleteFunc(st.Members, func(m api.Member) bool { return !m.Voter })
		got, want := []int{len(voters), len(st.Groups[0].Datasources), len(st.Proxies), ready}, []int{3, s.servers, s.proxies, 3 + s.servers + s.proxies}
		if !slices.Equal(got, want) {
			return fmt.Errorf("keepers, servers, proxies and pods are %v, want %v", got, want)
		}
		return nil
	})
}

// awaitCooldown waits until an earlier switch no longer delays a failover.
func (s *scene) awaitCooldown() {
	s.await("the end of the cooldown", func() error {
		if left := s.group().CooldownLeftMS; left > 0 {
			return fmt.Errorf("%d ms are left", left)
		}
		return nil
	})
}

// keepEvidence logs the state, and puts the events and the pods' logs beside the cluster's.
func (s *scene) keepEvidence() {
	s.Log(s.kubectl("get", "pods", "-o", "wide"))
	s.Log(s.zeroctl("status"))
	file := filepath.Join(labDir, "logs", s.namespace+"-"+strings.ReplaceAll(s.Name(), "/", "-")+".log")
	s.must(os.WriteFile(file, []byte(fmt.Sprintln(s.kubectl("events"))+fmt.Sprintln(s.zeroctl("switch", "list"))+
		fmt.Sprintln(s.kubectl("logs", "-l", component, "--prefix", "--all-containers", "--tail=2000", "--ignore-errors"))), 0o644))
	s.Logf("the logs are in %s, and in bin/results/kubernetes once the cluster has ended", file)
}
