package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
)

// listen opens the ports for MySQL clients.
func (o *options) listen(ctx context.Context) (listeners []net.Listener, err error) {
	defer func() {
		if err != nil {
			for _, ln := range listeners {
				_ = ln.Close() // nobody has connected yet
			}
		}
	}()
	ln, err := o.process.Listen("mysql "+o.mysql, func() (net.Listener, error) { return listenTCP(ctx, o.mysql) })
	if err != nil {
		return nil, fmt.Errorf("listen for MySQL clients: %w", err)
	}
	ln = o.address.Watch(ln)
	if o.restrict != nil {
		ln = o.restrict(o.mysql, ln)
	}
	listeners = append(listeners, ln)
	if o.socket == "" {
		return listeners, nil
	}
	if ln, err = o.process.Listen("mysql-socket "+o.socket, func() (net.Listener, error) { return o.listenSocket(ctx) }); err != nil {
		return listeners, err
	}
	return append(listeners, ln), nil
}

func listenTCP(ctx context.Context, address string) (net.Listener, error) {
	tcp := net.ListenConfig{KeepAlive: -1} // mysql.Server sets its own keep-alive on each connection
	tcp.SetMultipathTCP(false)             // it cannot delay new clients while the service address moves
	return tcp.Listen(ctx, "tcp", address)
}

func (o *options) listenSocket(ctx context.Context) (net.Listener, error) {
	if err := removeDeadSocket(ctx, o.socket); err != nil {
		return nil, fmt.Errorf("--mysql-socket: %w", err)
	}
	ln, err := new(net.ListenConfig).Listen(ctx, "unix", o.socket)
	if err != nil {
		return nil, fmt.Errorf("listen for MySQL clients on this host: %w", err)
	}
	if err := os.Chmod(o.socket, 0o777); err != nil { // passwords control access
		return nil, errors.Join(fmt.Errorf("--mysql-socket: %w", err), ln.Close())
	}
	return ln, nil
}

// removeDeadSocket removes a socket file only if no process listens on it.
func removeDeadSocket(ctx context.Context, path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return fmt.Errorf("%s is no socket: remove it, or name another path", path)
	}
	nc, err := new(net.Dialer).DialContext(ctx, "unix", path)
	switch {
	case err == nil:
		_ = nc.Close()
		return fmt.Errorf("%s is in use by a process that runs", path)
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	}
	return err
}
