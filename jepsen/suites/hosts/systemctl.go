package hosts

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	runDir     = "/run/services"     // locks, sockets and variables; lost at power-off
	enabledDir = "/var/lib/services" // one file for each enabled service
	// stopWait bounds the wait for a service's end. MariaDB writes a large buffer pool for as long as its unit allows.
	stopWait = 5 * time.Minute
)

// systemctl imitates the real command, as far as the manual and Debian's packages need it.
func systemctl(args []string) error {
	if err := errors.Join(os.MkdirAll(runDir, 0o755), os.MkdirAll(enabledDir, 0o755)); err != nil {
		return err
	}
	if len(args) == 0 {
		return errors.New("systemctl: a command is missing")
	}
	verb, rest := args[0], args[1:]
	now := slices.Contains(rest, "--now")
	rest = slices.DeleteFunc(slices.Clone(rest), func(s string) bool { return s == "--now" })
	switch verb {
	case "daemon-reload":
		return nil // files are read at each start
	case "set-environment", "unset-environment":
		return setEnvironment(rest, verb == "set-environment")
	}
	if len(rest) == 0 {
		return fmt.Errorf("systemctl %s: a service is missing", verb)
	}
	for _, name := range rest {
		if err := control(verb, strings.TrimSuffix(name, ".service"), now); err != nil {
			return fmt.Errorf("systemctl %s %s: %w", verb, name, err)
		}
	}
	return nil
}

func control(verb, name string, now bool) error {
	mark := filepath.Join(enabledDir, name)
	switch verb {
	case "enable":
		if _, err := readUnit(name); err != nil {
			return err
		}
		if err := os.WriteFile(mark, nil, 0o644); err != nil || !now {
			return err
		}
		return start(name)
	case "disable":
		if err := os.Remove(mark); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if !now {
			return nil
		}
		return stop(name)
	case "start":
		return start(name)
	case "stop":
		return stop(name)
	case "restart":
		if err := stop(name); err != nil {
			return err
		}
		return start(name)
	case "reload":
		return reload(name)
	case "is-active":
		lock, err := locked(name)
		if err != nil {
			return errors.New("inactive")
		}
		return lock.Close()
	}
	return errors.New("this host cannot do that")
}

// launch starts a service's supervisor and waits until the service runs.
func launch(name string) error {
	if lock, err := locked(name); err == nil {
		return lock.Close() // it runs
	}
	log, err := os.OpenFile(filepath.Join("/var/log", name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	told, tell, err := os.Pipe()
	if err != nil {
		return err
	}
	defer told.Close()
	cmd := exec.Command("/proc/self/exe", name)
	cmd.Args[0] = "supervise"
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = "/", log, log, []*os.File{tell}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := errors.Join(cmd.Start(), tell.Close()); err != nil {
		return err
	}
	said, err := io.ReadAll(told)
	if err != nil {
		return err
	}
	if text := strings.TrimSpace(string(said)); text != "ok" {
		return fmt.Errorf("it did not start: %s; /var/log/%s.log has more", text, name)
	}
	return nil
}

// superviseMain is the supervisor's process. The process holds the service's lock, and reports the result of the start on descriptor 3.
func superviseMain(name string) error {
	syscall.CloseOnExec(3)
	tell := os.NewFile(3, "starter")
	said := false
	began := func(err error) {
		if said {
			return
		}
		said = true
		text := "ok"
		if err != nil {
			text = err.Error()
		}
		_, werr := io.WriteString(tell, text) // systemctl may have exited
		if err := errors.Join(werr, tell.Close()); err != nil {
			fmt.Println("report the start:", err)
		}
	}
	lock, err := os.OpenFile(lockPath(name), os.O_CREATE|os.O_RDWR, 0o644)
	if err == nil {
		err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	}
	if err == nil {
		err = errors.Join(lock.Truncate(0), second(lock.WriteString(strconv.Itoa(os.Getpid()))))
	}
	if err == nil {
		err = supervise(name, began)
	}
	began(err)
	return err
}

func second[T any](_ T, err error) error { return err }

func lockPath(name string) string { return filepath.Join(runDir, name+".lock") }

// locked opens the lock of a running service. An error means that the service is not running.
func locked(name string) (*os.File, error) {
	lock, err := os.Open(lockPath(name))
	if err != nil {
		return nil, err
	}
	if syscall.Flock(int(lock.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == nil {
		return nil, errors.Join(errors.New("it does not run"), lock.Close())
	}
	return lock, nil
}

// stop ends a service and waits for its end.
func stop(name string) error {
	lock, err := locked(name)
	if err != nil {
		return nil // it does not run
	}
	defer lock.Close()
	text, err := io.ReadAll(lock)
	if err != nil {
		return err
	}
	pid, err := strconv.Atoi(string(text))
	if err != nil {
		return fmt.Errorf("its lock: %w", err)
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	for end := time.Now().Add(stopWait); syscall.Flock(int(lock.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil; {
		if time.Now().After(end) {
			return fmt.Errorf("it still runs after %v", stopWait)
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

// setEnvironment keeps the variables that units may use.
func setEnvironment(list []string, set bool) error {
	for _, item := range list {
		name, value, _ := strings.Cut(item, "=")
		path := filepath.Join(runDir, "variable."+name)
		err := os.Remove(path)
		if set {
			err = os.WriteFile(path, []byte(value), 0o644)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func environment(name string) string {
	value, err := os.ReadFile(filepath.Join(runDir, "variable."+name))
	if err != nil {
		return "" // it is not set
	}
	return string(value)
}
