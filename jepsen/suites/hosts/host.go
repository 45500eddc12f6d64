package hosts

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// Environment variables of a host's first process.
const (
	envHost  = "ZERO_HOST"       // the host's name
	envFiles = "ZERO_HOST_FILES" // directory of the files that the host has changed
	envDisk  = "ZERO_HOST_DISK"  // directory of the data
	envMySQL = "ZERO_HOST_MYSQL" // directory of a MySQL server, which may be missing
	envUp    = "ZERO_HOST_UP"    // file to write to when the host has started
)

// Play acts as a host's first process, systemctl, apt-get, ssh, sshd or a supervisor, if the program was started as one.
// TestMain calls Play first, and exits with the code if played is true.
func Play() (code int, played bool) {
	var err error
	switch name := os.Getenv(envHost); {
	case name != "":
		err = firstProcess(name, os.Getenv(envFiles), os.Getenv(envDisk))
	default:
		switch filepath.Base(os.Args[0]) {
		case "systemctl":
			err = systemctl(os.Args[1:])
		case "apt-get":
			err = aptGet(os.Args[1:])
		case "ssh":
			err = ssh(os.Args[1:])
		case "sshd":
			err = sshd()
		case "supervise":
			err = superviseMain(os.Args[1])
		default:
			return 0, false
		}
	}
	if err != nil && !errors.Is(err, errStopped) {
		fmt.Fprintln(os.Stderr, err)
		return 1, true
	}
	return 0, true
}

// firstProcess mounts the host's files, starts its services, and reaps orphans until it is killed.
func firstProcess(name, files, disk string) error {
	if err := os.Unsetenv(envHost); err != nil {
		return err
	}
	if err := unix.Sethostname([]byte(name)); err != nil {
		return fmt.Errorf("name the host: %w", err)
	}
	up, err := os.Create(os.Getenv(envUp)) // before mounts may cover it
	if err != nil {
		return err
	}
	if err := ownFiles(files, disk); err != nil {
		return err
	}
	ended := make(chan os.Signal, 64)
	signal.Notify(ended, syscall.SIGCHLD)
	if err := errors.Join(serveStarts(), serveLogins()); err != nil {
		return err
	}
	if err := boot(); err != nil {
		return err
	}
	if _, err := up.WriteString("up\n"); err != nil {
		return err
	}
	if err := up.Close(); err != nil {
		return err
	}
	for range ended {
		for {
			pid, err := unix.Wait4(-1, nil, unix.WNOHANG, nil)
			if pid <= 0 || err != nil {
				break
			}
		}
	}
	return nil
}

// ownFiles mounts overlays, so the host sees the machine's files and keeps its changes private.
func ownFiles(files, disk string) error {
	for _, dir := range []string{"etc", "var", "usr"} {
		upper := files
		if dir == "usr" {
			upper = filepath.Join(files, memoryDir)
		}
		options := fmt.Sprintf("lowerdir=/%s,upperdir=%s/%[1]s,workdir=%[2]s/.work/%[1]s", dir, upper)
		if err := unix.Mount("overlay", "/"+dir, "overlay", 0, options); err != nil {
			return fmt.Errorf("mount /%s: %w", dir, err)
		}
	}
	for _, dir := range []string{"mysql", "zero"} {
		to := filepath.Join("/var/lib", dir)
		if err := os.MkdirAll(to, 0o755); err != nil {
			return err
		}
		if err := unix.Mount(filepath.Join(disk, dir), to, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("mount %s: %w", to, err)
		}
	}
	storage, err := os.Open(filepath.Join(disk, "..", storageDir)) // before mounts may cover it
	if err != nil {
		return err
	}
	defer storage.Close()
	mysql, err := os.Open(os.Getenv(envMySQL))
	if err == nil {
		defer mysql.Close()
	} else if !errors.Is(err, os.ErrNotExist) {
		return err
	}
	for _, dir := range []string{"/run", "/root", "/srv", filepath.Dir(storageMount)} {
		if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"); err != nil {
			return fmt.Errorf("mount %s: %w", dir, err)
		}
	}
	err = errors.Join(newBootID(), mountOpened(storage, storageMount))
	if err == nil && mysql != nil {
		err = mountOpened(mysql, mysqlMount)
	}
	if err != nil {
		return err
	}
	// Package scripts recognize systemd by its directory. The operator has copied the package to the home directory.
	return errors.Join(os.MkdirAll("/run/systemd/system", 0o755), os.Symlink(filepath.Join(packageDir, packageFile), filepath.Join("/root", packageFile)))
}

// boot starts the enabled services without waiting, because a service may wait for other services or hosts.
func boot() error {
	marks, err := filepath.Glob(filepath.Join(enabledDir, "*"))
	if err != nil {
		return err
	}
	for _, mark := range marks {
		if err := exec.Command("/usr/bin/systemctl", "start", filepath.Base(mark)).Start(); err != nil {
			return err
		}
	}
	return nil
}

// newBootID gives this start of the host a boot id of its own. By that id an agent tells a reboot from a crash of its server.
func newBootID() error {
	const kernel, own = "/proc/sys/kernel/random/", "/run/boot_id"
	id, err := os.ReadFile(kernel + "uuid")
	if err == nil {
		err = errors.Join(os.WriteFile(own, id, 0o444), unix.Mount(own, kernel+"boot_id", "", unix.MS_BIND, ""))
	}
	if err != nil {
		return fmt.Errorf("set the host's boot id: %w", err)
	}
	return nil
}

// mountOpened binds a directory that was opened before other mounts covered it.
func mountOpened(dir *os.File, at string) error {
	if err := errors.Join(os.Mkdir(at, 0o755), unix.Mount(fmt.Sprintf("/proc/self/fd/%d", dir.Fd()), at, "", unix.MS_BIND, "")); err != nil {
		return fmt.Errorf("mount %s: %w", at, err)
	}
	return nil
}
