package monitoring

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// trap sends one value as zabbix_sender does.
func trap(k *fleet.Keeper, clock int64, value int) error {
	conn, err := net.DialTimeout("tcp", k.Addr(), patience)
	if err != nil {
		return err
	}
	defer conn.Close()
	var limits zabbix.Limits
	data := fmt.Appendf(nil, `[{"host":"batch","key":"job.rows","value":"%d","clock":%d,"ns":0}]`, value, clock)
	if err := limits.Send(conn, zabbix.Plain, &zabbix.Message{Request: zabbix.SenderData, Data: data}); err != nil {
		return err
	}
	answer, err := limits.Receive(conn)
	if err == nil && !strings.Contains(string(answer.Body), "processed: 1;") {
		err = fmt.Errorf("%s answers %s", k.Name(), answer.Body)
	}
	return err
}

func TestRemoteWriteSurvivesAnOutageAndAKilledLeader(t *testing.T) {
	t.Parallel()
	need(t, "prometheus")
	ctx, f := t.Context(), fleet.ForTest(t, fleet.Options{Cost: fleet.Light})
	p := runPrometheus(t, f, find("(?s)```yaml\n(storage.*?)```", read(t, "../../../docs/extras/zabbix.md"))[0], "--web.enable-remote-write-receiver")
	keepers, err := f.StartKeepers(ctx, 3, "--disk-timeout", "1m", "--remote-write-url", "http://"+p.address+"/api/v1/write")
	must(t, err)
	must(t, f.AllowPlain(ctx))
	zeroctl := func(want, stdin, line string) {
		eventually(t, func(ctx context.Context) error {
			got, err := f.ZeroctlInput(ctx, stdin, strings.Fields(line)...)
			if err == nil && (got.Code != 0 || !strings.Contains(got.Stdout, want)) {
				err = fmt.Errorf("%s: %+v, want %q", line, got, want)
			}
			return err
		})
	}
	zeroctl("added", "hosts: [{name: batch, items: [{key: job.rows, type: trapper}]}]", "monitor import -")
	zeroctl("caught up", "", "monitor status")
	sent, start := 0, time.Now().Unix()-1000
	sendUpTo := func(last int) {
		for i := 0; sent < last; i++ {
			if k := keepers[i%len(keepers)]; k.Running() {
				sent++
				eventually(t, func(context.Context) error { return trap(k, start+int64(sent), sent) })
			}
		}
	}
	const series = `zabbix_job_rows{host="batch", key="job.rows"}[1h]`
	sendUpTo(10)
	p.await("count_over_time(" + series + ") == 10")

	must(t, p.proc.Kill())
	sendUpTo(20)
	var leader *fleet.Keeper
	eventually(t, func(ctx context.Context) (err error) {
		if leader, err = f.Leader(ctx); err != nil {
			return err
		}
		_, metrics, err := fleet.Get(ctx, leader.URL("/metrics"))
		if err == nil && !regexp.MustCompile(`(?m)^zero_remote_write_lag_seconds [1-9]`).Match(metrics) {
			err = fmt.Errorf("%s reports no lag", leader.Name())
		}
		return err
	})
	must(t, leader.Kill())
	sendUpTo(30)
	must(t, p.proc.Start(ctx))
	p.await("count_over_time("+series+") == 30", "sum_over_time("+series+") == 465")
	zeroctl(": 30 values", "", "monitor history batch job.rows")
}
