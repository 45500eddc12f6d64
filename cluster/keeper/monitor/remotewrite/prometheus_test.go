package remotewrite

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// startPrometheus returns the base URL of an empty Prometheus.
func startPrometheus(t *testing.T, config string) string {
	simnet.RealTime(t, "a Prometheus server")
	if _, missing := exec.LookPath("prometheus"); missing != nil {
		if ci, err := strconv.ParseBool(os.Getenv("CI")); err == nil && ci {
			t.Fatalf("%v, and CI skips nothing", missing)
		}
		t.Skipf("NOT TESTED: %v; run make deps", missing)
	}
	file := filepath.Join(t.TempDir(), "prometheus.yml")
	must(t, os.WriteFile(file, []byte(config), 0o600))
	ctx, kill := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(kill)
	cmd := exec.CommandContext(ctx, "prometheus", "--config.file", file, "--storage.tsdb.path", t.TempDir(),
		"--web.listen-address", "127.0.0.1:0", "--web.enable-remote-write-receiver")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stderr, err := cmd.StderrPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the error is the kill
	var log string
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		log += lines.Text() + "\n"
		if address := regexp.MustCompile(`127\.0\.0\.1:[1-9]\d*`).FindString(log); address != "" && strings.Contains(log, "Server is ready") {
			go func() {
				for lines.Scan() {
				}
			}()
			return "http://" + address
		}
	}
	t.Fatalf("Prometheus did not start:\n%s", log)
	return ""
}

// stored compares one series with a list of age:value.
func stored(t *testing.T, base, selector, want string) {
	t.Helper()
	resp, err := http.Get(fmt.Sprintf("%s/api/v1/query?time=%d&query=%s", base, began, url.QueryEscape(selector+"[30d]")))
	must(t, err)
	defer resp.Body.Close()
	var answer struct {
		Data struct{ Result []struct{ Values [][2]any } }
	}
	must(t, json.NewDecoder(resp.Body).Decode(&answer))
	var got []string
	for _, series := range answer.Data.Result {
		for _, v := range series.Values {
			got = append(got, fmt.Sprint(float64(began)-v[0].(float64), ":", v[1]))
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("%s has %v, want %s", selector, got, want)
	}
}

func TestPrometheus(t *testing.T) {
	base := startPrometheus(t, "")
	c, loads := Config{URL: base + "/api/v1/write"}, fmt.Sprintf(`zabbix_system_cpu_load{host="db 1", key=%q}`, loadKey)

	t.Log("an empty Prometheus takes old values, and only numbers of the present and the past are sent")
	q := queueOf(value(load, 90, "0.5"), history.Value{Item: load, Clock: began - 90, NS: 1, Value: "9"}, value(load, 80, " -1e3\n"),
		value(load, 79, "high"), history.Value{Item: load, Clock: began - 78, Value: "404", Unsupported: true}, value(load, -86400, "9"),
		value(ping, 90_000, "1"), value(version, 70, "10.11"), value(removed, 70, "1"))
	q.batches = append(q.batches, history.Batch{Values: []history.Value{value(load, 80, "-1e3"), value(load, 70, "2")}})
	term(t, c, q, "future=1 late=2 sent=5 skipped=3")
	stored(t, base, loads, "90:0.5 80:-1000 70:2")

	t.Log("a new leader repeats values, and the other values of that request survive")
	term(t, c, queueOf(value(load, 90, "0.5"), value(load, 80, "-1e3"), value(load, 70, "7"), value(load, 60, "3"), value(ping, 2000, "0")), "refused=3 sent=2")
	stored(t, base, loads, "90:0.5 80:-1000 70:2 60:3")

	t.Log("a backlog that is too old does not take the current values along")
	var backlog []history.Value
	for age := 55_000; age > 5000; age-- {
		backlog = append(backlog, value(ping, age, "1"))
	}
	term(t, c, queueOf(append(backlog[1:], value(ping, 1000, "1"))...), "refused=49999 sent=1")
	stored(t, base, "zabbix_ping", "90000:1 2000:0 1000:1")

	t.Log("the empty request, which tests a receiver, is accepted")
	r, err := newReceiver(c, hclog.NewNullLogger())
	must(t, err)
	must(t, r.post(t.Context(), nil))
}

func TestPrometheusWithTheManualsWindow(t *testing.T) {
	base := startPrometheus(t, "storage:\n  tsdb:\n    out_of_order_time_window: 7d\n")
	const week = 7 * 86400
	q := queueOf(value(load, 90, "1"))
	// The series ping is new, for which some versions answer with status 500. The other values lie close to the window's edge.
	q.batches = append(q.batches, history.Batch{Values: []history.Value{{Item: ping, Clock: 300, Value: "0"}, value(ping, week+200, "1"), value(load, 80, "2")}})
	term(t, Config{URL: base + "/api/v1/write"}, q, "refused=2 sent=2")
	term(t, Config{URL: base + "/api/v1/write"}, queueOf(value(ping, week+150, "2"), value(load, week, "0")), "refused=1 sent=1")
	stored(t, base, "zabbix_system_cpu_load", fmt.Sprint(week, ":0 90:1 80:2"))
}
