package jepsen

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestDebianMirror gives apt a root of its own, whose sources are directories.
func TestDebianMirror(t *testing.T) {
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skipf("NOT TESTED: %v", err)
	}
	const oneLine, deb822 = "deb [trusted=yes] file:%s stable main\n", "Types: deb\nURIs: file:%s\nSuites: stable\nComponents: main\nTrusted: yes\n\n"
	for _, tt := range []struct {
		name, file, form string
		labels           []string
		found            bool
	}{
		{"one line", "sources.list", oneLine, []string{"Vendor", "Debian-Security", "Debian"}, true},
		{"deb822", "sources.list.d/all.sources", deb822, []string{"Vendor", "Debian", "Debian-Security"}, true},
		{"no mirror", "sources.list", oneLine, []string{"Vendor", "Debian-Security"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			root := filepath.Join(t.TempDir(), "root")
			const packages = "Package: a\nVersion: 1\nArchitecture: all\n"
			files := map[string]string{"apt.conf": fmt.Sprintf("Dir %q;\nAPT::Architecture amd64;\n", root), "var/lib/dpkg/status": ""}
			for _, label := range tt.labels {
				files["etc/apt/"+tt.file] += fmt.Sprintf(tt.form, filepath.Join(root, label))
				files[label+"/dists/stable/main/binary-amd64/Packages"] = packages
				files[label+"/dists/stable/Release"] = fmt.Sprintf("Label: %s\nSuite: stable\nSHA256:\n %x %d main/binary-amd64/Packages\n",
					label, sha256.Sum256([]byte(packages)), len(packages))
			}
			for name, text := range files {
				path := filepath.Join(root, name)
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			script := exec.CommandContext(t.Context(), "../.ci/debian-mirror.sh")
			script.Env, script.Stderr = append(os.Environ(), "APT_CONFIG="+filepath.Join(root, "apt.conf")), t.Output()
			out, err := script.Output()
			want := ""
			if tt.found {
				want = "file:" + filepath.Join(root, "Debian") + "/"
			}
			if got := strings.TrimSpace(string(out)); got != want || (err == nil) != tt.found {
				t.Errorf("got %q, %v; want %q", got, err, want)
			}
		})
	}
}
