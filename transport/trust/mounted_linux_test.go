package trust

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

func TestOnlyAMountedSecretMayBeReadableByAll(t *testing.T) {
	const inside = "ZERO_TEST_MOUNTS"
	dir := os.Getenv(inside)
	if dir == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), inside+"="+t.TempDir())
		child.SysProcAttr = &syscall.SysProcAttr{
			Cloneflags: syscall.CLONE_NEWUSER, Unshareflags: syscall.CLONE_NEWNS,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}, GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		}
		if out, err := child.CombinedOutput(); child.ProcessState == nil {
			t.Skipf("no mount namespace: %v", err)
		} else if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	do := func(steps ...error) {
		t.Helper()
		if err := errors.Join(steps...); err != nil {
			t.Fatal(err)
		}
	}
	syscall.Umask(0)
	node, pod := filepath.Join(dir, "node"), filepath.Join(dir, "pod")
	do(os.Mkdir(node, 0o755), os.Mkdir(pod, 0o755), syscall.Mount("tmpfs", node, "tmpfs", 0, ""),
		syscall.Mount(node, pod, "", syscall.MS_BIND, ""), syscall.Mount("", pod, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	t.Chdir(node)
	do(os.Symlink("..data/key", "key"), os.Symlink("..data/tls", "tls"), os.WriteFile("plain", nil, 0o644))
	for _, version := range []string{"..first", "..second"} {
		do(os.MkdirAll(version+"/tls", 0o755), os.WriteFile(version+"/key", []byte(version), 0o644), os.WriteFile(version+"/tls/key", []byte(version), 0o644),
			os.Symlink(version, "..data_tmp"), os.Rename("..data_tmp", "..data"))
		for _, path := range []string{pod + "/key", pod + "/tls/key"} {
			if got, err := readSecret(path); string(got) != version {
				t.Errorf("%s: %q, %v", path, got, err)
			}
		}
	}
	for _, path := range []string{pod + "/plain", node + "/key"} {
		if _, err := readSecret(path); err == nil {
			t.Errorf("%s was accepted", path)
		}
	}
}
