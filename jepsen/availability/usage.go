package main

import (
	"context"
	_ "embed" // the script
	"fmt"
	"strings"
	"sync"
	"time"
)

//go:embed usage.sh
var usageScript string

const (
	serverDaemon = "server"            // mariadb or mysql
	shortLived   = "short connections" // the traffic of connections that do not outlast the sample
	wholeHost    = "host"
)

// usage is what a daemon uses on one host, as the mean of the fleet's hosts.
type usage struct {
	CPU        float64 `json:"percentOfACore"`
	Memory     float64 `json:"residentMiB"`
	Sent       float64 `json:"sentMBADay"`
	Written    float64 `json:"writtenMBADay"`
	Wakes      float64 `json:"wakesASecond"`
	Logins     float64 `json:"loginsASecond"`
	Statements float64 `json:"statementsASecond"`
}

// usages has the usage of each daemon.
type usages map[string]*usage

func (u usages) of(daemon string) *usage {
	if daemon == "mariadb" || daemon == "mysql" {
		daemon = serverDaemon
	}
	if u[daemon] == nil {
		u[daemon] = new(usage)
	}
	return u[daemon]
}

func (u usages) total() (sum usage) {
	for _, one := range u {
		sum = usage{
			sum.CPU + one.CPU, sum.Memory + one.Memory, sum.Sent + one.Sent, sum.Written + one.Written,
			sum.Wakes + one.Wakes, sum.Logins + one.Logins, sum.Statements + one.Statements,
		}
	}
	return sum
}

// counter names a line of usage.sh. A connection's name is its two ends.
type counter struct{ daemon, name string }

// reading has a host's counters at one time.
type reading struct {
	at     time.Time
	values map[counter]float64
}

func parseReading(text string, at time.Time) (reading, error) {
	r := reading{at: at, values: map[counter]float64{}}
	for line := range strings.Lines(text) {
		var c counter
		var value float64
		if _, err := fmt.Sscan(line, &c.daemon, &c.name, &value); err != nil {
			return r, fmt.Errorf("read the counter %q: %w", line, err)
		}
		r.values[c] += value
	}
	return r, nil
}

// add adds what one of several hosts has used between two readings.
func (u usages) add(before, after reading, hosts int) {
	const mbADay = 24 * 3600 / 1e6
	for c, value := range after.values {
		earlier, known := before.values[c]
		rate := (value - earlier) / after.at.Sub(before.at).Seconds() / float64(hosts)
		switch {
		case c.daemon == wholeHost:
			u.of(shortLived).Sent += rate * mbADay
		case c.name == "cpu":
			u.of(c.daemon).CPU += rate / 1e4
		case c.name == "memory":
			u.of(c.daemon).Memory += value / 1024 / float64(hosts)
		case c.name == "disk":
			u.of(c.daemon).Written += rate * mbADay
		case c.name == "wakes":
			u.of(c.daemon).Wakes += max(rate, 0) // a thread that ends takes its count along
		case known:
			u.of(c.daemon).Sent += rate * mbADay
			u.of(shortLived).Sent -= rate * mbADay
		}
	}
}

// sample measures all hosts for a time.
func (d *side) sample(ctx context.Context, span time.Duration) (usages, error) {
	var mu sync.Mutex
	found := usages{}
	err := each(d.hosts, func(host string) error {
		before, err := d.read(ctx, host)
		if err != nil {
			return err
		}
		if err := sleep(ctx, span); err != nil {
			return err
		}
		after, err := d.read(ctx, host)
		mu.Lock()
		defer mu.Unlock()
		found.add(before, after, len(d.hosts))
		return err
	})
	return found, err
}

func (d *side) read(ctx context.Context, host string) (reading, error) {
	began := time.Now()
	text, err := d.lab.Run(ctx, host, usageScript)
	if err != nil {
		return reading{}, err
	}
	return parseReading(text, began)
}

// logSpan is how long the general log runs. It has its own sample, because it costs the server processor time and disk writes.
const logSpan = 20 * time.Second

// countStatements adds each daemon's logins and statements, which the general log tells apart by their account.
func (d *side) countStatements(ctx context.Context, found usages) error {
	var mu sync.Mutex
	script := d.sqlScript(fmt.Sprintf(`SET sql_log_off = 1, @began = NOW(6), GLOBAL log_output = 'TABLE', GLOBAL general_log = 1;
		DO SLEEP(%v);
		SET GLOBAL general_log = 0;
		SELECT IF(CONCAT(user_host, argument) REGEXP '^[^@]*(zero_probe|app)[]@]', 'zeroproxy', 'zeroagent') AS daemon,
			SUM(command_type = 'Connect'), SUM(command_type IN ('Query', 'Execute'))
		FROM mysql.general_log WHERE event_time >= @began GROUP BY daemon`, logSpan.Seconds()))
	return each(d.servers, func(host string) error {
		rows, err := d.lab.Run(ctx, host, script)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		for row := range strings.Lines(rows) {
			var daemon string
			var logins, statements float64
			if _, err := fmt.Sscan(row, &daemon, &logins, &statements); err != nil {
				return fmt.Errorf("read the general log's count %q: %w", row, err)
			}
			found.of(daemon).Logins += logins / logSpan.Seconds() / float64(len(d.servers))
			found.of(daemon).Statements += statements / logSpan.Seconds() / float64(len(d.servers))
		}
		return nil
	})
}
