// Command etcdload runs the load of package cli/bench against etcd, and prints the same report as "zeroctl bench … -o json".
//
//	etcdload -endpoints HOST:PORT,… [-clients N] [-size B] [-keys K]
//	         [-reads PERCENT | -rate N] [-duration D] [-warmup D] [-ca FILE -identity FILE]
//
// Each client has its own gRPC connection to the leader. With -rate the clients spread over the members and watch that many writes a
// second.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/status"

	"github.com/zerokeeper/zero/cli/bench"
)

// requestTimeout bounds a request, as in zeroctl's load.
const requestTimeout = 10 * time.Second

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "etcdload:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	var load bench.Load
	endpoints := flag.String("endpoints", "127.0.0.1:2379", "client ports of the members, with commas between")
	flag.IntVar(&load.Clients, "clients", 64, "connections, each with one request at a time")
	flag.IntVar(&load.Size, "size", 256, "bytes of a value")
	flag.IntVar(&load.Keys, "keys", 10_000, "different keys, picked at random")
	flag.IntVar(&load.Reads, "reads", 0, "percent of the requests that read")
	rate := flag.Int("rate", 0, "writes a second, which all clients watch; 0: they read and write themselves")
	flag.DurationVar(&load.Duration, "duration", 10*time.Second, "how long to measure")
	flag.DurationVar(&load.Warmup, "warmup", time.Second, "how long to go on before anything counts")
	ca := flag.String("ca", "", "PEM file with the members' CA; empty: no TLS")
	identity := flag.String("identity", "", "PEM file with the clients' certificate and key")
	flag.Parse()
	etcd, err := newConnector(*ca, *identity)
	if err != nil {
		return err
	}
	members := strings.Split(*endpoints, ",")
	leader, err := etcd.leaderOf(ctx, members)
	if err != nil {
		return err
	}
	load.Dial = func(ctx context.Context) (bench.Conn, error) { return etcd.dial(ctx, leader) }
	run := load.Run
	if *rate > 0 {
		run = (&bench.Watch{
			Dial: load.Dial, Follow: etcd.follower(members), Rate: *rate,
			Clients: load.Clients, Size: load.Size, Keys: load.Keys, Warmup: load.Warmup, Duration: load.Duration,
		}).Run
	}
	report, err := run(ctx, nil)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(report)
}

// leaderOf asks every member whether it leads.
func (e connector) leaderOf(ctx context.Context, endpoints []string) (string, error) {
	client, err := e.connect(endpoints...)
	if err != nil {
		return "", fmt.Errorf("connect to %q: %w", endpoints, err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var errs []error
	for _, endpoint := range endpoints {
		answer, err := client.Status(ctx, endpoint)
		if err != nil {
			errs = append(errs, fmt.Errorf("ask %s for the leader: %w", endpoint, err))
		} else if answer.Leader == answer.Header.MemberId {
			return endpoint, nil
		}
	}
	return "", errors.Join(append(errs, errors.New("no member says that it leads"))...)
}

// conn is one client.
type conn struct {
	*clientv3.Client
	ctx context.Context // of the load
}

func (e connector) dial(ctx context.Context, endpoint string) (bench.Conn, error) {
	client, err := e.connect(endpoint)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", endpoint, err)
	}
	c := &conn{client, ctx}
	if err := c.Get([]byte(bench.KeyPrefix)); err != nil { // gRPC connects with the first request
		return nil, errors.Join(err, client.Close())
	}
	return c, nil
}

func (c *conn) Put(key, value []byte) error {
	return c.ask(func(ctx context.Context) error {
		_, err := c.Client.Put(ctx, string(key), string(value))
		return err
	})
}

// Get is linearizable, etcd's default.
func (c *conn) Get(key []byte) error {
	return c.ask(func(ctx context.Context) error {
		_, err := c.Client.Get(ctx, string(key))
		return err
	})
}

// ask sends a request with a timeout. gRPC reconnects automatically, so every error except a timeout counts as a refusal.
func (c *conn) ask(send func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(c.ctx, requestTimeout)
	defer cancel()
	err := send(ctx)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return &bench.Refused{Msg: status.Code(err).String()}
}
