package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// status is a part of the answer of zeroctl status.
type status struct {
	Healthy  bool
	Findings []api.Finding
	Leader   api.Member
	Groups   []api.Group
}

// ask reads the JSON of a zeroctl command. The exit code 5 only says that the answer has findings. If a host gives no answer, it asks the next.
func (d *side) ask(ctx context.Context, command string, answer any) (err error) {
	for _, host := range d.hosts {
		if err = d.askOn(ctx, host, command, answer); err == nil {
			return nil
		}
	}
	return fmt.Errorf("zeroctl %s: %w", command, err)
}

func (d *side) askOn(ctx context.Context, host, command string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, knownAfter)
	defer cancel()
	out, err := d.lab.Run(ctx, host, "zeroctl "+command+" -o json || [ $? = 5 ]")
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), answer)
}

// roles names hosts. The plain server has only a primary.
type roles struct {
	primary, leader string
	replicas        []string
}

func (d *side) roles(ctx context.Context) (r roles, err error) {
	if !d.zero {
		return roles{primary: d.hosts[0]}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, d.patience)
	defer cancel()
	err = testkit.Poll(ctx, lookEvery, func(context.Context) error {
		var now status
		if err := d.ask(ctx, "status", &now); err != nil {
			return err
		}
		if len(now.Groups) == 1 {
			r = roles{primary: d.hostAt(now.Groups[0].Primary), leader: d.hostAt(now.Leader.Address)}
		}
		if r.primary == "" || r.leader == "" {
			return errors.New("zeroctl status names no primary or no leader")
		}
		return nil
	})
	r.replicas = slices.DeleteFunc(slices.Clone(d.servers), func(host string) bool { return host == r.primary })
	return r, err
}

// countKills reads systemd's record of servers that ended by SIGKILL, so that it does not depend on what zero reports.
func (d *side) countKills(ctx context.Context, c *cost, since time.Time, crashes int) error {
	kills := 0
	for _, host := range d.servers {
		out, err := d.lab.Run(ctx, host, fmt.Sprintf("journalctl --quiet --output=cat --since=@%d UNIT=%s.service COMMAND=ExecStart EXIT_CODE=killed EXIT_STATUS=9", since.Unix(), d.flavor))
		if err != nil {
			return err
		}
		kills += strings.Count(out, "\n")
	}
	if kills < crashes {
		return fmt.Errorf("the journals of %v show %d of the trouble's %d crashes, so they cannot count kills", d.hosts, kills, crashes)
	}
	c.Kills = kills - crashes
	return nil
}

// repairs are the ids of the fleet's recent completed failovers, and of its recent clones, also failed ones.
type repairs struct{ failovers, clones []string }

func (d *side) repairs(ctx context.Context) (r repairs, err error) {
	if !d.zero {
		return r, nil
	}
	var switches api.SwitchListAnswer
	var clones api.TaskListAnswer
	if err := errors.Join(d.ask(ctx, "switch list --limit 100", &switches), d.ask(ctx, "clone status", &clones)); err != nil {
		return r, err
	}
	for _, s := range switches.Switches {
		if s.Kind == "failover" && s.Code == api.OK {
			r.failovers = append(r.failovers, s.ID)
		}
	}
	for _, task := range clones.Tasks {
		r.clones = append(r.clones, task.ID)
	}
	return r, nil
}

func (d *side) countRepairs(ctx context.Context, c *cost, before repairs) error {
	now, err := d.repairs(ctx)
	c.Failovers, c.Clones = countNew(before.failovers, now.failovers), countNew(before.clones, now.clones)
	return err
}

func countNew(before, now []string) (n int) {
	for _, id := range now {
		if !slices.Contains(before, id) {
			n++
		}
	}
	return n
}
