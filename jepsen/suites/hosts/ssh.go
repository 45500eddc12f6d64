package hosts

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// loginPort is where each host takes commands from the other hosts. Only the lab's own network leads there.
const loginPort = "22"

// login is what ssh sends.
type login struct {
	Command string
	Input   []byte
}

// logout is what sshd answers.
type logout struct {
	Output, Errors []byte
	Failure        string
}

// ssh imitates "ssh HOST COMMAND...". It reads its whole input first.
func ssh(args []string) error {
	if len(args) < 2 || !hostName.MatchString(args[0]) {
		return errors.New("ssh: this host knows only ssh HOST COMMAND")
	}
	input, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(args[0], loginPort), scriptTimeout)
	if err != nil {
		return fmt.Errorf("ssh: %w", err)
	}
	defer conn.Close()
	if err := errors.Join(conn.SetDeadline(time.Now().Add(scriptTimeout)), json.NewEncoder(conn).Encode(login{strings.Join(args[1:], " "), input})); err != nil {
		return fmt.Errorf("ssh %s: %w", args[0], err)
	}
	var answer logout
	if err := json.NewDecoder(conn).Decode(&answer); err != nil {
		return fmt.Errorf("ssh %s: %w", args[0], err)
	}
	_, errOutput := os.Stdout.Write(answer.Output)
	_, errErrors := os.Stderr.Write(answer.Errors)
	if answer.Failure != "" {
		return fmt.Errorf("ssh %s: %s", args[0], answer.Failure)
	}
	return errors.Join(errOutput, errErrors)
}

// serveLogins starts an sshd for each connection until the host is powered off.
// The first process cannot run the command itself, because it reaps every child and would lose the exit code.
func serveLogins() error {
	// After a power failure the former first process holds the port until the kernel has ended it.
	ctx, cancel := context.WithTimeout(context.Background(), bootTimeout)
	defer cancel()
	var listener net.Listener
	err := testkit.Poll(ctx, 20*time.Millisecond, func(context.Context) (err error) {
		listener, err = net.Listen("tcp4", ":"+loginPort)
		return err
	})
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err == nil {
				err = startSSHD(conn.(*net.TCPConn))
			}
			if err != nil {
				panic(err)
			}
		}
	}()
	return nil
}

func startSSHD(conn *net.TCPConn) error {
	defer conn.Close()
	socket, err := conn.File()
	if err != nil {
		return err
	}
	defer socket.Close()
	cmd := exec.Command("/proc/self/exe")
	cmd.Args[0], cmd.Stdin, cmd.Stdout, cmd.Stderr = "sshd", socket, socket, os.Stderr
	return cmd.Start()
}

// sshd runs the command of the login on its standard input.
func sshd() error {
	var in login
	if err := json.NewDecoder(os.Stdin).Decode(&in); err != nil {
		return err
	}
	var output, errs bytes.Buffer
	cmd := exec.Command("/bin/bash", "--login", "-c", in.Command)
	cmd.Dir, cmd.Env = "/root", []string{"HOME=/root", "LANG=C.UTF-8"}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(in.Input), &output, &errs
	var answer logout
	if err := cmd.Run(); err != nil {
		answer.Failure = err.Error()
	}
	answer.Output, answer.Errors = output.Bytes(), errs.Bytes()
	return json.NewEncoder(os.Stdout).Encode(answer)
}
