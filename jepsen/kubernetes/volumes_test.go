package kubernetes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestLostVolume runs the one command that the new pod's log names.
func TestLostVolume(t *testing.T) {
	for _, c := range []struct {
		name   string
		victim func(*scene) string
	}{
		{"replica", (*scene).replica},
		{"primary", (*scene).primary},
		{"keeper", func(*scene) string { return "zero-keeper-1" }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := installed(t)
			s.awaitCooldown()
			a, name := s.startApplication(), c.victim(s)
			s.text(s.kubectl("delete", "pvc", "data-"+name, "--wait=false"))
			s.unplug(s.pod(name))
			s.text(s.kubectl("delete", "pod", name, "--now"))
			command := s.awaitLog(name, `zeroctl (trust revoke agent [\w-]+( --key \w+)?|member remove [\w-]+)`)
			if s.pod(name).ready() {
				t.Errorf("%s is ready with an empty volume", name)
			}
			a.awaitWrites(time.Second)
			begin := time.Now()
			s.text(s.zeroctl(strings.Fields(command)[1:]...))
			s.awaitHealth()
			s.figure("healthy %.0f s after %s", time.Since(begin).Seconds(), command)
			if c.name == "primary" {
				a.finish()
			} else {
				a.finishUndisturbed()
			}
		})
	}
}

// volume returns the directory of a pod's volume.
func (s *scene) volume(pod string) string {
	return filepath.Join(labDir, "volumes", s.field("pvc/data-"+pod, ".spec.volumeName"))
}

// exchange gives a pod another directory as its volume, and puts its own in that directory's place.
// The cordon keeps the new pod from starting in between.
func (s *scene) exchange(pod, other string) {
	own, node := s.volume(pod), s.pod(pod).Spec.NodeName
	s.text(s.kubectl("cordon", node))
	defer func() { s.text(s.kubectl("uncordon", node)) }()
	s.text(s.kubectl("delete", "pod", pod))
	s.must(os.Rename(own, own+".aside"))
	s.must(os.Rename(other, own))
	s.must(os.Rename(own+".aside", other))
}

func (s *scene) checksums(dir string) string {
	return s.text(run("sh", "-ec", `cd "$0"; find . -type f -size +0 -exec cksum {} + | sort`, dir))
}

// TestForeignVolume takes the volumes from a release of the same name in another namespace, so that every name in them fits.
func TestForeignVolume(t *testing.T) {
	other := newScene(t, *namespace+"-other")
	other.emptyNamespace()
	other.install()
	other.awaitHealth()
	other.text(other.helm("uninstall", "zero", "--wait", "--cascade=foreground"))

	s := installed(t)
	a := s.startApplication()
	for _, name := range []string{s.replica(), "zero-keeper-1"} {
		foreign := other.volume(name)
		before := s.checksums(foreign)
		s.exchange(name, foreign)
		t.Log(s.awaitLog(name, `.*another fleet.*`))
		if s.pod(name).ready() {
			t.Errorf("%s is ready with another fleet's volume", name)
		}
		s.exchange(name, foreign)
		if after := s.checksums(foreign); after != before {
			t.Errorf("%s changed the other fleet's files from\n%s\nto\n%s", name, before, after)
		}
		s.awaitHealth()
	}
	a.finishUndisturbed()
	s.must(removeNamespace(other.namespace))
}
