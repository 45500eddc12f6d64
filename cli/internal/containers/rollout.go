package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"
)

const (
	// stampKey is an annotation of the StatefulSets, and a label of the Jobs. Its value is a hash of the chart's values.
	stampKey     = "zero-stamp"
	probeTimeout = 5 * time.Second
)

// errOtherStamp means that an upgrade has reached only one of a StatefulSet and the Deployment that rolls it out.
var errOtherStamp = errors.New("it belongs to another revision of the release")

// Rollout replaces the outdated pods of a StatefulSet with the strategy OnDelete. Kubernetes's own RollingUpdate ignores the
// disruption budget, and under the policy Parallel stops a pod although one with a lower number is absent.
type Rollout struct {
	k           *Kubernetes
	Name, stamp string
	probe       func(ctx context.Context, ip string) error
}

// Rollouts returns those of the keepers and of the servers. They act only while the StatefulSets have the stamp.
func (k *Kubernetes) Rollouts(stamp string) []Rollout {
	return []Rollout{{k, k.name + "-keeper", stamp, readiness("7101", "/readyz")}, {k, k.name + "-db", stamp, readiness("7301", "/memberz")}}
}

// readiness asks a pod itself, because Kubernetes calls the pods of a lost node ready for most of a minute.
func readiness(port, path string) func(context.Context, string) error {
	client := &http.Client{Timeout: probeTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	return func(ctx context.Context, ip string) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(ip, port)+path, nil)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode == http.StatusOK {
			return nil
		}
		reason, err := io.ReadAll(io.LimitReader(response.Body, 300))
		return errors.Join(fmt.Errorf("%s answers %q", path, reason), err)
	}
}

type statefulSet struct {
	Metadata struct {
		Generation  int64
		Annotations map[string]string
	}
	Spec   struct{ Replicas int }
	Status struct {
		ObservedGeneration                                          int64
		UpdateRevision                                              string
		Replicas, UpdatedReplicas, ReadyReplicas, AvailableReplicas int
	}
}

type condition struct{ Type, Status string }

type pod struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Labels                       map[string]string
	}
	Status struct {
		Phase, PodIP string
		Conditions   []condition
	}
}

func (p pod) stays() bool { return p.Metadata.UID != "" && p.Metadata.DeletionTimestamp == "" }

func (p pod) absent() bool {
	return !p.stays() || !slices.Contains(p.Status.Conditions, condition{"Ready", "True"})
}

func (r Rollout) path() string { return r.k.in("apis/apps/v1", "statefulsets/"+r.Name) }

func (r Rollout) read(ctx context.Context) (s statefulSet, _ error) {
	switch err := r.k.call(ctx, http.MethodGet, r.path(), nil, &s); {
	case err != nil:
		return s, err
	case s.Metadata.Annotations[stampKey] != r.stamp:
		return s, errOtherStamp
	case s.Status.ObservedGeneration != s.Metadata.Generation:
		return s, errors.New("its controller has not yet seen the last change")
	}
	return s, nil
}

// Done returns nil if all pods are up to date and ready.
func (r Rollout) Done(ctx context.Context) error {
	s, err := r.read(ctx)
	if err == nil && min(s.Status.UpdatedReplicas, s.Status.ReadyReplicas) < max(s.Spec.Replicas, s.Status.Replicas) {
		return fmt.Errorf("of %d pods, %d are up to date and %d are ready", s.Spec.Replicas, s.Status.UpdatedReplicas, s.Status.ReadyReplicas)
	}
	return err
}

// Step evicts at most one pod, and returns its name. An error says why outdated pods must wait.
func (r Rollout) Step(ctx context.Context) (string, error) {
	s, err := r.read(ctx)
	if err != nil || s.Status.UpdatedReplicas == s.Status.Replicas {
		return "", err
	}
	pods := make([]pod, s.Spec.Replicas)
	for i := range pods {
		p := &pods[i]
		p.Metadata.Name = fmt.Sprint(r.Name, "-", i)
		if err := r.k.call(ctx, http.MethodGet, r.k.in(core, "pods/"+p.Metadata.Name), nil, p); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	var reason error
	for _, p := range slices.Backward(pods) {
		if !p.stays() || p.Metadata.Labels["controller-revision-hash"] == s.Status.UpdateRevision {
			continue
		}
		reason = r.obstacle(ctx, s, p, pods)
		if reason == nil {
			return p.Metadata.Name, r.evict(ctx, p)
		}
	}
	return "", reason
}

// obstacle says why a pod must not stop. It may be absent itself, because the new template may be what repairs it.
func (r Rollout) obstacle(ctx context.Context, s statefulSet, p pod, pods []pod) error {
	if p.Status.Phase == "Pending" { // its daemon has never run
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(pods), func(o pod) bool { return o.Metadata.Name == p.Metadata.Name })
	if i := slices.IndexFunc(others, pod.absent); i >= 0 {
		return fmt.Errorf("%s is not ready", others[i].Metadata.Name)
	}
	if s.Status.Replicas > len(pods) {
		return errors.New("a surplus pod is still stopping")
	}
	if !p.absent() && s.Status.AvailableReplicas < len(pods) {
		return errors.New("a pod has been ready for less than minReadySeconds")
	}
	for _, o := range others {
		if err := r.probe(ctx, o.Status.PodIP); err != nil {
			return fmt.Errorf("%s is not ready: %w", o.Metadata.Name, err)
		}
	}
	return nil
}

// evict goes through the disruption budget, so that a drain at the same moment cannot take a second pod.
func (r Rollout) evict(ctx context.Context, p pod) error {
	body := fmt.Appendf(nil, `{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":%q},"deleteOptions":{"preconditions":{"uid":%q}}}`,
		p.Metadata.Name, p.Metadata.UID)
	return r.k.call(ctx, http.MethodPost, r.k.in(core, "pods/"+p.Metadata.Name+"/eviction"), body, new(struct{}))
}

// Prepare removes a default that Kubernetes has added to the StatefulSet of an earlier chart. OnDelete is refused beside it,
// and a server-side apply cannot remove it.
func (r Rollout) Prepare(ctx context.Context) error {
	err := r.k.call(ctx, http.MethodPatch, r.path(), []byte(`{"spec":{"updateStrategy":{"rollingUpdate":null}}}`), new(struct{}))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// PruneJobs deletes the Jobs of other values, because a return to those values would find them finished and apply nothing.
func (r Rollout) PruneJobs(ctx context.Context) error {
	others := r.k.in("apis/batch/v1", "jobs?labelSelector="+url.QueryEscape(fmt.Sprintf("%s=%s,%s,%[3]s!=%s", fleetLabel, r.k.name, stampKey, r.stamp)))
	var jobs struct{ Items []object }
	if err := r.k.call(ctx, http.MethodGet, others, nil, &jobs); err != nil || len(jobs.Items) == 0 {
		return err
	}
	if _, err := r.read(ctx); err != nil { // after the list, because a newer revision's Job comes after its StatefulSets
		return err
	}
	for _, job := range jobs.Items {
		err := r.k.call(ctx, http.MethodDelete, r.k.in("apis/batch/v1", "jobs/"+job.Metadata.Name+"?propagationPolicy=Background"), nil, new(struct{}))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
