package kubernetes

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

// TestKilledPrimary compares the medians of three pauses. The lost host has only the primary, because the loss of a whole node
// would add that of a keeper and a proxy, and flatter the ratio.
func TestKilledPrimary(t *testing.T) {
	s := installed(t)
	pause := func(fault func(pod)) time.Duration {
		s.awaitCooldown()
		a, p := s.startApplication(), s.pod(s.primary())
		fault(p)
		a.awaitWrites(time.Second)
		pause := a.Gap(a.Span())
		s.text(s.kubectl("delete", "pod", p.Metadata.Name)) // a new pod has a link, and kubelet does not delay its next restart
		a.finish()
		return pause.Round(10 * time.Millisecond)
	}
	var killed, lost []time.Duration
	for range 3 {
		killed, lost = append(killed, pause(s.kill)), append(lost, pause(s.unplug))
	}
	slices.Sort(killed)
	slices.Sort(lost)
	ratio := killed[1].Seconds() / lost[1].Seconds()
	s.figure("pauses after a killed pod %v, after a lost host %v: ratio %.2f", killed, lost, ratio)
	if ratio > 1.2 {
		t.Error("want a ratio of at most 1.2")
	}
}

func TestLostNode(t *testing.T) {
	s := installed(t)
	s.awaitCooldown()
	a, node := s.startApplication(), s.pod(s.primary()).Spec.NodeName
	func() {
		defer s.lab("on", node)
		s.lab("off", node)
		s.text(s.kubectl("wait", "node", node, "--for=condition=Ready=Unknown", "--timeout="+patience.String()))
		a.awaitWrites(5 * time.Second)
	}()
	if o := a.finish(); o.failovers != 1 {
		t.Errorf("%d failovers, want one", o.failovers)
	}
}

func TestFailedDNS(t *testing.T) {
	s := installed(t)
	a := s.startApplication()
	defer s.lab("dns", "fresh")
	s.keepsContainers("keeper,db,proxy", func() {
		s.lab("dns", "silent")
		a.awaitWrites(40 * time.Second)
		s.lab("dns", "fresh")
		a.finishUndisturbed()
	})

	// A pod that starts meanwhile has no address to fall back on.
	a, replica := s.startApplication(), s.replica()
	s.lab("dns", "silent")
	s.text(s.kubectl("delete", "pod", replica, "zero-keeper-1"))
	a.awaitWrites(15 * time.Second)
	s.lab("dns", "fresh")
	a.finishUndisturbed()
}

// TestAllPodsDeleted deletes them with their grace period and then without. Nobody acknowledges a failover in between.
func TestAllPodsDeleted(t *testing.T) {
	s := installed(t)
	a := s.startApplication()
	for _, grace := range []string{"--grace-period=-1", "--now"} {
		s.text(s.kubectl("delete", "pods", "--all", grace))
		a.awaitWrites(time.Second)
		s.text(s.kubectl("wait", "statefulset/zero-db", "--for=jsonpath={.status.readyReplicas}=3", "--timeout="+patience.String()))
	}
	a.finish()
}

// TestLiveness takes the keepers and a server away for longer than the liveness probes allow a failure.
func TestLiveness(t *testing.T) {
	s := installed(t)
	a, replica := s.startApplication(), s.replica()
	var period, failures int
	_, err := fmt.Sscan(s.field("pod/"+replica, ".spec.containers[0].livenessProbe['periodSeconds','failureThreshold']"), &period, &failures)
	s.must(err)
	s.keepsContainers("db,proxy", func() {
		s.text(s.kubectl("exec", replica, "--", "/zero/bin/zeroagent", "server", "stop"))
		s.await("an unready pod", func() error {
			if s.pod(replica).ready() {
				return errors.New("it is ready without its server")
			}
			return nil
		})
		s.text(s.kubectl("scale", "statefulset/zero-keeper", "--replicas=0"))
		time.Sleep(time.Duration(period*(failures+2)) * time.Second) // the length of the fault
		s.text(s.kubectl("scale", "statefulset/zero-keeper", "--replicas=3"))
		s.text(s.kubectl("exec", replica, "--", "/zero/bin/zeroagent", "server", "start"))
		a.finish()
	})
}
