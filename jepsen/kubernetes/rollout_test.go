package kubernetes

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"
)

var earlierTag = flag.String("earlier-tag", "", "image tag for the released chart, after `lab load`; empty: this build's")

// awaitRollout waits as the manual does after kubectl rollout restart.
func (s *scene) awaitRollout() {
	s.Helper()
	s.text(s.kubectl("rollout", "status", "deployment/zero-rollout", "--timeout="+patience.String()))
	s.await("the rollout", func() error { // kubectl may pick the former pod, which is stopping
		_, err := s.kubectl("exec", "deployment/zero-rollout", "--", "zeroctl", "containers", "rollout", "--wait=20s")
		return err
	})
}

// keepAway leaves a pod Pending, because its volume is on a cordoned node.
func (s *scene) keepAway(name string) (release func()) {
	node := s.pod(name).Spec.NodeName
	release = func() { s.text(s.kubectl("uncordon", node)) }
	s.Cleanup(release)
	s.text(s.kubectl("cordon", node))
	s.text(s.kubectl("delete", "pod", name))
	return release
}

// chartVersion is the tag of this build's image. The released chart would ask for the image of its own version.
func chartVersion(s *scene) string {
	_, rest, _ := strings.Cut(s.text(s.helm("show", "chart", chart)), "appVersion: ")
	version, _, _ := strings.Cut(rest, "\n")
	return strings.Trim(version, `"`)
}

// TestAbsentPod also upgrades the released chart, so that the first rollout under this one is covered.
func TestAbsentPod(t *testing.T) {
	s := newScene(t, *namespace)
	s.emptyNamespace()
	s.text(s.helm(append([]string{"install", "zero", releasedChart}, labValues("minReadySeconds=0", "image.tag="+cmp.Or(*earlierTag, chartVersion(s)))...)...))
	s.awaitHealth()
	release := s.keepAway("zero-db-0")
	before, proxies := s.containers("db"), s.pods("proxy")
	s.text(s.helm("upgrade", "zero", chart, "--reuse-values", "--set=database.config=max_conections=500,keeper.imageTag="+s.appVersion()))
	for _, p := range proxies { // the upgrade replaces them, which closes their sessions
		s.text(s.kubectl("wait", "--for=delete", "pod/"+p.Metadata.Name, "--timeout="+patience.String()))
	}
	a := s.startApplication()
	othersStay := func() {
		a.awaitWrites(6 * time.Second)
		for _, name := range []string{"zero-db-1", "zero-db-2"} {
			if !s.pod(name).ready() || s.containers("db")[name] != before[name] {
				t.Fatalf("the rollout has stopped %s while zero-db-0 is absent", name)
			}
		}
	}
	s.awaitLog("deployment/zero-rollout", "zero-db waits: zero-db-0 is not ready")
	othersStay()
	release()
	s.awaitLog("zero-db-0", "unknown variable 'max_conections")
	othersStay()

	s.upgrade("database.config=net_retry_count=11") // repairs the absent pod
	for _, p := range s.pods("db") {
		if !strings.Contains(p.Metadata.Annotations["zero-my-cnf"], "net_retry_count") {
			t.Errorf("helm --wait has returned before the restart of %s", p.Metadata.Name)
		}
	}
	a.finishUndisturbed()
	s.must(removeNamespace(s.namespace)) // its values are those of the released chart
}

func (s *scene) appVersion() string {
	_, rest, _ := strings.Cut(s.text(s.helm("show", "chart", chart)), "appVersion:")
	return strings.Fields(rest)[0]
}

// sync applies rendered manifests, and prunes nothing.
func (s *scene) sync(from string, args ...string) {
	s.Helper()
	manifests := s.text(s.helm(append([]string{"template", "zero", from}, args...)...))
	s.text(feed(manifests, "kubectl", "apply", "-f", "-"))
}

func TestRenderedManifests(t *testing.T) {
	s := newScene(t, *namespace)
	s.emptyNamespace()
	thisBuild := labValues("image.tag=" + chartVersion(s))
	s.sync(releasedChart, append(thisBuild, "--show-only=templates/secrets.yaml")...)
	s.text(s.kubectl("wait", "job", "--all", "--for=condition=Complete", "--timeout="+patience.String()))
	s.sync(releasedChart, thisBuild...)
	s.awaitHealth()
	s.keepsContainers("keeper", func() {
		for _, want := range []int{200, 300, 200} {
			s.sync(chart, labValues("minReadySeconds=5", fmt.Sprint("database.serverSettings.max_connections=", want))...)
			s.awaitRollout()
			s.awaitValue("", "SELECT @@max_connections", fmt.Sprint(want))
		}
	})

	t.Log("a pod goes missing in the middle of a rollout")
	last, next := s.pod("zero-db-2").Metadata.UID, s.pod("zero-db-1").Metadata.UID
	a := s.startApplication()
	s.sync(chart, labValues("minReadySeconds=15", "database.config=net_retry_count=11")...)
	s.await("the first restart", func() error {
		for _, p := range s.pods("db") {
			if p.Metadata.Name == "zero-db-2" && p.Metadata.UID != last && p.ready() {
				return nil
			}
		}
		return fmt.Errorf("pod %s has no ready successor", last)
	})
	release := s.keepAway("zero-db-0")
	a.awaitWrites(20 * time.Second)
	if p := s.pod("zero-db-1"); p.Metadata.UID != next || !p.ready() {
		t.Error("the rollout has stopped zero-db-1 while zero-db-0 is absent")
	}
	release()
	s.awaitRollout()
	a.finishUndisturbed()
	s.must(removeNamespace(s.namespace))
}
