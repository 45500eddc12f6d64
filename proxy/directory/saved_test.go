package directory

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
)

func TestSavedServicesServeOnlyWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "services.json")
		var d *Directory
		var log strings.Builder
		stop := func() {}
		restart := func() {
			stop()
			synctest.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			d, stop = &Directory{replica: newReplica(), log: hclog.New(&hclog.LoggerOptions{Output: &log})}, cancel
			d.fetched.Store(new(time.Now()))
			go d.KeepServices(ctx, path)
		}
		lead := func(token string) {
			d.Apply(&api.DirectoryUpdate{Full: true, Services: map[string]*api.Service{
				"web": {ServiceSpec: api.ServiceSpec{Name: "web"}, Tokens: []api.ServiceToken{{Digest: api.Digest(token)}}},
			}})
			synctest.Wait()
		}
		admits := func(after time.Duration, token string, want bool) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if _, got := d.Service("web").Admits(token); got != want {
				t.Errorf("the token %q is admitted: %t", token, got)
			}
		}
		restart()
		lead("first")
		lead("second")

		restart()
		admits(restoreAfter/2, "second", false)
		admits(restoreAfter, "second", true)
		admits(0, "first", false)
		lead("third")
		admits(0, "second", false)

		restart()
		d.Apply(&api.DirectoryUpdate{Full: true}) // the service was deleted while the proxy was down
		admits(restoreAfter, "third", false)
		restart()
		admits(restoreAfter, "third", false)

		if err := os.WriteFile(path, []byte(`{"services":[`), 0o600); err != nil {
			t.Fatal(err)
		}
		restart()
		admits(restoreAfter, "third", false)
		if !strings.Contains(log.String(), "cannot use the saved services") {
			t.Errorf("the log hides the damaged file:\n%s", &log)
		}
		lead("fourth")
		restart()
		admits(restoreAfter, "fourth", true)

		lead("fifth")
		admits(2*maxSavedAge, "fifth", true)
		d.fetched.Store(new(time.Now())) // a fetch without changes
		admits(saveEvery, "fifth", true)
		restart()
		admits(maxSavedAge, "fifth", true)
		restart()
		admits(restoreAfter, "fifth", false)
	})
}
