package atrest

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestKeyFilesOfMariaDB12(t *testing.T) {
	simnet.RealTime(t, "the program openssl")
	testkit.Need(t, "openssl")
	for options, s := range map[string]Source{
		"-md sha256":            {Digest: "sha256"},
		"-md sha512 -iter 1000": {Digest: "sha512", Iterations: 1000},
		"-md sha1 -iter 7":      {Digest: "sha1", Iterations: 7},
	} {
		s.File, s.Password = filepath.Join(t.TempDir(), "keys"), "right"
		encrypt := exec.Command("openssl", append(strings.Fields("enc -aes-256-cbc -pass pass:right "+options), "-out", s.File)...)
		encrypt.Stdin = strings.NewReader("1;" + strings.Repeat("5a", 32) + "\n")
		if err := encrypt.Run(); err != nil {
			t.Fatal(err)
		}
		if _, err := s.systemKey(); err != nil {
			t.Errorf("%s: %v", options, err)
		}
		s.Password = "wrong"
		if _, err := s.systemKey(); !errors.Is(err, ErrKey) {
			t.Errorf("%s with another password: %v", options, err)
		}
	}
}
