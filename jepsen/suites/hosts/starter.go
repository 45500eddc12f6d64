package hosts

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
)

// starterSocket leads to the host's first process, which starts every service, as systemd does.
// A service that another service starts therefore does not inherit that service's confinement.
const starterSocket = runDir + "/starter"

// serveStarts starts services on request until the host is powered off.
func serveStarts() error {
	if err := os.MkdirAll(runDir, 0o755); err != nil {
		return err
	}
	listener, err := net.Listen("unix", starterSocket)
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				panic(err)
			}
			go answerStart(conn)
		}
	}()
	return nil
}

func answerStart(conn net.Conn) {
	defer conn.Close()
	var name string
	_, err := fmt.Fscanln(conn, &name)
	if err == nil {
		err = launch(name)
	}
	if err != nil {
		fmt.Fprint(conn, err)
		return
	}
	fmt.Fprint(conn, "ok")
}

// start has a service started, and waits until the service runs.
func start(name string) error {
	conn, err := net.Dial("unix", starterSocket)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := fmt.Fprintln(conn, name); err != nil {
		return err
	}
	said, err := io.ReadAll(conn)
	if err == nil && string(said) != "ok" {
		err = errors.New(string(said))
	}
	return err
}
