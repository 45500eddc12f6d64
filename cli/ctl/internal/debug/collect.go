package debug

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/status"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/transport/api"
)

// Limits of a debug bundle.
const (
	bundleRows     = 200  // of switch records and of tasks
	bundleCalls    = 8    // at a time
	bundleEntries  = 5000 // of the keepers' log, whose events are read
	bundleWatching = time.Second
)

var errNoLeader = errors.New("only a leader reaches proxies and agents; --http asks them directly")

// collector asks for a bundle's parts. A part that fails is listed, and stops nothing.
type collector struct {
	*bundle
	app     *app.App
	keepers connection.Keepers
	slots   chan struct{}
	asking  sync.WaitGroup
}

// collect fills a bundle. Without a leader it reads what any keeper has.
func collect(ctx context.Context, a *app.App, b *bundle, ports *httpPorts) error {
	nodes, err := a.Conn.Reader().AskNodes(ctx, a.Conn.Endpoints)
	if err != nil {
		return err
	}
	client, err := a.Conn.Connect()
	if err != nil {
		return err
	}
	c := &collector{bundle: b, app: a, keepers: client, slots: make(chan struct{}, bundleCalls)}
	defer c.asking.Wait()
	b.addJSON("zeroctl.json", daemon.ThisBuild(), nil)
	c.fromHTTP(ctx, ports)
	if err := connection.NoneReachable(nodes); err != nil {
		b.addJSON("members.json", nodes, nil)
		b.add("status.json", nil, err)
		return nil
	}
	var cluster api.ClusterViewAnswer
	unled := c.read(ctx, api.ClusterView, struct{}{}, &cluster)
	if unled != nil {
		b.add("the leader's view", nil, fmt.Errorf("%w; the files show one keeper's state, which may be old", unled))
		if c.keepers, err = a.Conn.ConnectStale(nodes); err != nil {
			return err
		}
		if err := c.read(ctx, api.ClusterView, struct{}{}, &cluster); err != nil {
			b.add("groups, proxies and agents", nil, err)
		}
	}
	members, err := a.Conn.Reader().AskMembers(ctx, cluster.Members)
	b.addJSON("members.json", members, err)
	c.status(ctx)
	c.records(ctx, cluster)
	c.events(ctx, members)
	c.daemons(ctx, cluster, members, unled == nil)
	c.asking.Wait()
	return ctx.Err()
}

// ask runs one request beside others, within --timeout.
func (c *collector) ask(ctx context.Context, request func(context.Context)) {
	c.slots <- struct{}{}
	c.asking.Go(func() {
		defer func() { <-c.slots }()
		ctx, cancel := context.WithTimeout(ctx, c.app.Conn.Timeout)
		defer cancel()
		request(ctx)
	})
}

func (c *collector) read(ctx context.Context, name string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, c.app.Conn.Timeout)
	defer cancel()
	return c.keepers.Read(ctx, name, in, out)
}

// save stores a request's answer as it comes, with the members that this zeroctl does not know.
func (c *collector) save(ctx context.Context, file, name string, request any) {
	c.ask(ctx, func(ctx context.Context) {
		var answer json.RawMessage
		err := c.keepers.Read(ctx, name, request, &answer)
		c.addJSON(file, answer, err)
	})
}

// status stores what "zeroctl status" prints. An unhealthy status is an answer.
func (c *collector) status(ctx context.Context) {
	for format, file := range map[string]string{printer.Table: "status.txt", printer.JSON: "status.json"} {
		var out bytes.Buffer
		quiet := c.app.Redirected(terminal.Streams{Out: &out, Err: io.Discard, LookupEnv: c.app.Streams.LookupEnv}, format)
		err := status.Show(ctx, quiet, status.Options{All: true})
		if out.Len() > 0 {
			err = nil
		}
		c.add(file, out.Bytes(), err)
	}
}

// bundleEvents is how many events a bundle has of the log. They fit into one answer.
const bundleEvents = 200

// records stores configurations, groups, switches and tasks.
func (c *collector) records(ctx context.Context, cluster api.ClusterViewAnswer) {
	clusters := lists.Map(cluster.Groups, func(g api.Group) string { return g.Cluster })
	slices.Sort(clusters)
	for _, name := range slices.Compact(clusters) {
		var live api.ConfigShowAnswer
		var content []byte
		err := c.read(ctx, api.ConfigShow, api.ConfigShowRequest{Cluster: name}, &live)
		if err == nil {
			content, err = c.config(live.Content)
		}
		c.add("configs/"+fileName(name)+".yaml", content, err)
		c.save(ctx, "configs/"+fileName(name)+".versions.json", api.ConfigList, api.ConfigListRequest{Cluster: name})
	}
	for _, g := range cluster.Groups {
		c.save(ctx, "groups/"+fileName(g.Name)+".json", api.GroupList, api.GroupListRequest{Name: g.Name})
	}
	c.ask(ctx, func(ctx context.Context) {
		list, err := connection.Pages(ctx, bundleRows, func(ctx context.Context, page api.Page) ([]api.Switch, string, error) {
			var answer api.SwitchListAnswer
			page.Limit = min(page.Limit, bundleRows/10) // a record has some kilobytes
			err := c.keepers.Read(ctx, api.SwitchList, api.SwitchListRequest{Page: page}, &answer)
			return answer.Switches, answer.Next, err
		})
		c.addJSON("switches.json", list, err)
	})
	c.save(ctx, "event-log.json", api.EventList, api.EventListRequest{Last: bundleEvents})
	c.save(ctx, "tasks.json", api.TaskList, api.TaskListRequest{Page: api.Page{Limit: bundleRows}})
}

// events stores the recent changes of everything but sections. It goes back as far as a keeper remembers.
func (c *collector) events(ctx context.Context, members []connection.Member) {
	var newest uint64
	for _, m := range members {
		if m.Status != nil {
			newest = max(newest, m.Status.Index)
		}
	}
	kinds := slices.DeleteFunc(slices.Clone(api.WatchKinds), func(kind string) bool { return kind == api.WatchSection })
	c.ask(ctx, func(ctx context.Context) {
		for back := uint64(bundleEntries); ; back /= 4 {
			lines, begun := []api.WatchLine{}, false
			watching, cancel := context.WithTimeout(ctx, bundleWatching)
			err := c.keepers.Watch(watching, api.WatchRequest{After: max(newest, back+1) - back, Kinds: kinds}, func(line api.WatchLine) error {
				begun = true
				if len(line.Events) > 0 {
					lines = append(lines, line)
				}
				if line.Index >= newest {
					cancel()
				}
				return nil
			})
			if begun && watching.Err() != nil {
				err = nil
			}
			cancel()
			if exit.APICode(err) != api.Compacted || back == 0 {
				c.addJSON("events.json", lines, err)
				return
			}
		}
	})
}

// daemons asks each keeper about itself, and the leader about each proxy, agent and server.
func (c *collector) daemons(ctx context.Context, cluster api.ClusterViewAnswer, members []connection.Member, led bool) {
	for _, m := range members {
		dir := "keepers/" + fileName(m.Name+"@"+m.Endpoint)
		if !m.Reachable {
			c.add(dir, nil, errors.New(m.Error))
			continue
		}
		c.daemon(ctx, dir, func(ctx context.Context, out any) error {
			return c.keepers.At(ctx, m.Endpoint, api.DebugFetch, struct{}{}, out)
		})
	}
	relay := func(dir, role, name string, connected bool) bool {
		switch {
		case !led:
			c.add(dir, nil, errNoLeader)
		case !connected:
			c.add(dir, nil, errors.New("it is not connected to the leader"))
		default:
			c.daemon(ctx, dir, func(ctx context.Context, out any) error {
				return c.keepers.Read(ctx, api.DebugRelay, api.DebugRelayRequest{Role: role, Name: name}, out)
			})
		}
		return led && connected
	}
	for _, p := range cluster.Proxies {
		relay("proxies/"+fileName(p.Cluster+"/"+p.ID), api.RoleProxy, p.Cluster+"/"+p.ID, p.Connected)
	}
	for _, agent := range cluster.Agents {
		if dir := "agents/" + fileName(agent.Address); relay(dir, api.RoleAgent, agent.Address, agent.Connected) {
			c.save(ctx, dir+"/replication.json", api.AgentStateFetch, api.AgentRef{Address: agent.Address})
			c.save(ctx, dir+"/variables.json", api.ServerVariables, api.AgentRef{Address: agent.Address})
			c.errorLogs(ctx, dir, agent.Address)
		}
	}
	for _, n := range cluster.Nodes {
		if !slices.ContainsFunc(cluster.Proxies, func(p api.Proxy) bool { return p.ID == n.NodeID }) {
			c.add("nodes/"+fileName(n.NodeID), nil, errors.New("the leader does not reach nodes; --http asks them directly"))
		}
	}
}

// daemon stores a daemon's answer to DebugFetch below dir.
func (c *collector) daemon(ctx context.Context, dir string, fetch func(ctx context.Context, out any) error) {
	c.ask(ctx, func(ctx context.Context) {
		var answer api.DebugAnswer
		if err := fetch(ctx, &answer); err != nil {
			if exit.APICode(err) == api.UnknownRequest {
				err = errors.New("it or the leader is too old to answer; --http adds its metrics")
			}
			c.add(dir, nil, err)
			return
		}
		c.add(dir+"/version.txt", []byte(answer.Version+"\n"), nil)
		for file, packed := range map[string][]byte{"log.txt": answer.Log, "metrics.txt": answer.Metrics, "goroutines.txt": answer.Goroutines} {
			text, err := lookup.UnpackDaemonText(packed)
			c.add(dir+"/"+file, text, err)
		}
	})
}
