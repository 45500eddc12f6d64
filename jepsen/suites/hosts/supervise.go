package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// errStopped means that the operator stopped the service.
var errStopped = errors.New("the service was stopped")

// service is a running unit. Its supervisor is a separate process, which lives until the service is stopped or fails.
type service struct {
	*unit
	stop  <-chan os.Signal
	ready <-chan struct{} // the service sent READY=1
	began func(error)     // reports the result of the start to systemctl, once
	mains *mains
}

// supervise runs a service until it is stopped, and starts it again when its unit says so.
func supervise(name string, began func(error)) error {
	u, err := readUnit(name)
	if err != nil {
		return err
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	path := filepath.Join(runDir, name+".notify")
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return err
	}
	if err := os.Chmod(path, 0o666); err != nil { // the service's user writes to it
		return errors.Join(err, socket.Close())
	}
	ready, heard := make(chan struct{}, 1), make(chan struct{})
	mains := newMains(socket)
	go func() {
		defer close(heard)
		listen(socket, ready, mains)
	}()
	defer func() {
		socket.Close()
		<-heard
	}()
	s := &service{unit: u, stop: stop, ready: ready, began: began, mains: mains}
	stopReloads, err := s.serveReloads()
	if err != nil {
		return err
	}
	defer stopReloads()
	for {
		again, err := s.live(path)
		if err != nil {
			fmt.Printf("--- %s: %s: %v\n", time.Now().UTC().Format(time.TimeOnly), name, err)
		}
		if !again || errors.Is(err, errStopped) {
			return err
		}
		select {
		case <-stop:
			return errStopped
		case <-time.After(u.pause):
		}
	}
}

// live runs the service once and reports whether to restart it.
func (s *service) live(notify string) (again bool, err error) {
	restart := func(abnormal bool) bool {
		return s.restart == "always" || s.restart == "on-failure" || s.restart == "on-abnormal" && abnormal
	}
	for _, line := range s.pre {
		if err := s.once(line); err != nil {
			return restart(false), err
		}
	}
	select {
	case <-s.ready: // left from the previous run
	default:
	}
	cmd, err := s.command(s.start[0], false)
	if err != nil {
		return false, err
	}
	if s.notifies {
		cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+notify)
	}
	if err := cmd.Start(); err != nil {
		return false, err
	}
	ended := make(chan error, 1)
	var state syscall.WaitStatus // of the last main process
	go func() {
		err := cmd.Wait()
		state, err = s.mains.outwait(cmd.ProcessState.Sys().(syscall.WaitStatus), err)
		if !s.alone {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // most services leave no process
		}
		ended <- err
	}()
	runs := make(chan struct{}, 1)
	late, ready := time.After(s.startTime), s.ready
	if !s.notifies { // a started process counts as ready
		runs <- struct{}{}
		late, ready = nil, runs
	}
	for {
		select {
		case <-ready:
			late, ready = nil, nil
			for _, line := range s.post {
				if err == nil {
					err = s.once(line)
				}
			}
			if err != nil {
				return restart(true), errors.Join(err, s.end(cmd, ended))
			}
			s.began(nil)
		case <-late:
			return restart(true), errors.Join(fmt.Errorf("it did not say in %v that it is ready", s.startTime), s.end(cmd, ended))
		case err := <-ended:
			again := restart(state.Signaled()) && (s.restart == "always" || err != nil)
			again = again && !slices.Contains(s.finalCodes, strconv.Itoa(state.ExitStatus()))
			return again, fmt.Errorf("it ended: %v", cmp.Or(err, errors.New("exit status 0")))
		case <-s.stop:
			for _, line := range s.halt {
				err = errors.Join(err, s.once(line))
			}
			return false, errors.Join(errStopped, err, s.end(cmd, ended))
		}
	}
}

// listen reads notifications until the socket is closed. Unread notifications would block the service.
func listen(socket *net.UnixConn, ready chan<- struct{}, mains *mains) {
	message := make([]byte, 4096)
	for {
		n, err := socket.Read(message)
		if err != nil {
			return
		}
		mains.hear(string(message[:n]))
		if strings.Contains("\n"+string(message[:n])+"\n", "\nREADY=1\n") {
			select {
			case ready <- struct{}{}:
			default: // a repeated notification
			}
		}
	}
}

// end stops the process, and kills it when it does not stop in time.
func (s *service) end(cmd *exec.Cmd, ended <-chan error) error {
	if s.mains.moved.Load() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) // the group may have ended
	} else if err := cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-ended:
		return nil
	case <-time.After(s.stopTime):
	}
	if !s.kills {
		return fmt.Errorf("it did not stop in %v, and is not killed", s.stopTime)
	}
	err := cmd.Process.Kill()
	if s.mains.moved.Load() {
		err = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	}
	<-ended
	return errors.Join(fmt.Errorf("it did not stop in %v, and was killed", s.stopTime), err)
}

// once runs an ExecStartPre, ExecStartPost or ExecStop line. The prefix "-" ignores a failure, and "+" runs the line as root.
func (s *service) once(line string) error {
	bare := strings.TrimLeft(line, "+-@!")
	signs := line[:len(line)-len(bare)]
	cmd, err := s.command(bare, s.asRoot || strings.Contains(signs, "+"))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.startTime)
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if cmd.Process != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			_ = cmd.Process.Kill() // it may have ended at that moment
		}
	})()
	if err := cmd.Run(); err != nil && !strings.Contains(signs, "-") {
		return fmt.Errorf("%s: %w", bare, err)
	}
	return nil
}

// command prepares a command line of the unit. A privileged command runs as root, without the unit's restrictions.
func (s *service) command(line string, privileged bool) (*exec.Cmd, error) {
	args, err := words(line, environment)
	if err != nil {
		return nil, err
	}
	if !privileged {
		prefix, err := s.confine()
		if err != nil {
			return nil, err
		}
		args = append(prefix, args...)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", os.Stdout, os.Stderr
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LANG=C.UTF-8"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd, nil
}
