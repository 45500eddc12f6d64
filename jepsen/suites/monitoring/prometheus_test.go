package monitoring

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// patience bounds each wait. Only a failing test uses it up.
const patience = 90 * time.Second

// server is a running Prometheus.
type server struct {
	t       *testing.T
	address string
	proc    *fleet.Proc
}

func targets[T interface{ HTTP() string }](daemons []T) string {
	var list []string
	for _, d := range daemons {
		list = append(list, d.HTTP())
	}
	return "[" + strings.Join(list, ", ") + "]"
}

// startPrometheus runs the shipped rules and the page's configuration, with the stage's targets and short intervals.
func startPrometheus(t *testing.T, s *stage.Stage) server {
	config := strings.ReplaceAll(find("(?s)```yaml\n(.*?)```", read(t, pageFile))[0], "15s", "1s")
	byPort := map[string]string{"7101]": targets(s.Keepers), "7201]": targets(s.Proxies), "7301]": targets(s.Agents)}
	config = regexp.MustCompile(`targets: .*`).ReplaceAllStringFunc(config, func(line string) string {
		return "targets: " + byPort[line[strings.LastIndex(line, ":")+1:]]
	})
	must(t, os.WriteFile(filepath.Join(s.Fleet.Dir(), "alerts.yml"), []byte(read(t, rulesFile)), 0o600))
	return runPrometheus(t, s.Fleet, config)
}

func runPrometheus(t *testing.T, f *fleet.Fleet, config string, args ...string) server {
	dir := f.Dir()
	must(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600))
	ports, err := f.FreePorts(1)
	must(t, err)
	p := server{t: t, address: fmt.Sprintf("127.0.0.1:%d", ports[0])}
	p.proc, err = f.NewProc(fleet.ProcConfig{
		Name: "prometheus", Path: "prometheus", KillOnClose: true, ReadyTimeout: patience,
		Args:  append(args, "--config.file", filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path", filepath.Join(dir, "tsdb"), "--web.listen-address", p.address),
		Ready: func(ctx context.Context) error { return p.get(ctx, "rules", nil) },
	})
	must(t, err)
	must(t, p.proc.Start(t.Context()))
	return p
}

// get decodes the data of an API answer.
func (p server) get(ctx context.Context, path string, data any) error {
	status, body, err := fleet.Get(ctx, "http://"+p.address+"/api/v1/"+path)
	if err != nil {
		return err
	}
	if err := fleet.StatusOK(status, body); err != nil {
		return err
	}
	return json.Unmarshal(body, &struct{ Data any }{data})
}

func eventually(t *testing.T, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	must(t, testkit.Poll(ctx, 200*time.Millisecond, check))
}

// await waits until each query, in turn, has a result.
func (p server) await(queries ...string) {
	p.t.Helper()
	for _, query := range queries {
		eventually(p.t, func(ctx context.Context) error {
			var data struct{ Result []any }
			if err := p.get(ctx, "query?query="+url.QueryEscape(query), &data); err != nil {
				return fmt.Errorf("%s: %w", query, err)
			}
			if len(data.Result) == 0 {
				return fmt.Errorf("%s has no result", query)
			}
			return nil
		})
	}
}
