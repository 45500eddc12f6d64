package kubernetes

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const component = "app.kubernetes.io/component"

type condition struct{ Type, Status string }

type pod struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Annotations                  map[string]string
	}
	Spec   struct{ NodeName string }
	Status struct {
		PodIP             string
		Conditions        []condition
		ContainerStatuses []struct {
			ContainerID  string
			RestartCount int
		}
	}
}

func (p pod) ready() bool {
	return p.Metadata.DeletionTimestamp == "" && slices.Contains(p.Status.Conditions, condition{"Ready", "True"})
}

// pods lists the pods of components, such as "keeper,db".
func (s *scene) pods(components string) []pod {
	var list struct{ Items []pod }
	s.must(json.Unmarshal([]byte(s.text(s.kubectl("get", "pods", "-l", component+" in ("+components+")", "-o", "json"))), &list))
	return list.Items
}

func (s *scene) pod(name string) (p pod) {
	s.must(json.Unmarshal([]byte(s.text(s.kubectl("get", "pod", name, "-o", "json"))), &p))
	return p
}

// containers returns the id of each pod's container, which any restart changes.
func (s *scene) containers(components string) map[string]string {
	ids := map[string]string{}
	for _, p := range s.pods(components) {
		for _, c := range p.Status.ContainerStatuses {
			ids[p.Metadata.Name] = c.ContainerID
		}
	}
	return ids
}

// firstProcess returns the id that the first process of a pod's container has on its node.
func (s *scene) firstProcess(p pod) string {
	id := strings.TrimPrefix(p.Status.ContainerStatuses[0].ContainerID, "containerd://")
	return s.lab("in", p.Spec.NodeName, "cat", "/run/containerd/io.containerd.runtime.v2.task/k8s.io/"+id+"/init.pid")
}

// kill ends all processes of a pod's container. Their peers see closed connections, and kubelet restarts the container.
func (s *scene) kill(p pod) { s.lab("in", p.Spec.NodeName, "kill", "-KILL", s.firstProcess(p)) }

// unplug drops all packets of a pod, and then kills it. To its peers, that is a lost host. Only a new pod ends it.
func (s *scene) unplug(p pod) {
	s.lab("in", p.Spec.NodeName, "sh", "-ec", `nsenter --net --target $0 ip rule add priority 1 blackhole; kill -KILL $0`, s.firstProcess(p))
}

func (s *scene) evict(name string) error {
	_, err := feed(fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, name),
		"kubectl", "create", "--raw", "/api/v1/namespaces/"+s.namespace+"/pods/"+name+"/eviction", "-f", "-")
	return err
}

// restart rolls workloads out at the same time, as an upgrade of the image does.
func (s *scene) restart(workloads ...string) {
	s.text(s.kubectl(append([]string{"rollout", "restart"}, workloads...)...))
	for _, w := range workloads {
		if strings.HasPrefix(w, "deployment/") {
			s.text(s.kubectl("rollout", "status", w, "--timeout="+patience.String()))
		}
	}
	s.awaitRollout()
}

// awaitLog returns the first match in a pod's log.
func (s *scene) awaitLog(name, pattern string) (match string) {
	s.Helper()
	s.await("the log of "+name, func() error {
		out, err := s.kubectl("logs", name)
		if match = regexp.MustCompile(pattern).FindString(out); err == nil && match == "" {
			return fmt.Errorf("nothing matches %s", pattern)
		}
		return err
	})
	return match
}
