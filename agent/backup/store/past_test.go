package store

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

func TestPastFollowsTheTimesOfVersions(t *testing.T) {
	endpoint := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if id := r.FormValue("versionId"); id != "" {
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			fmt.Fprintf(w, "%q", id)
			return
		}
		fmt.Fprint(w, "<ListVersionsResult>")
		for _, v := range []struct {
			kind, id string
			second   int
		}{{"Version", "newest", 40}, {"Version", "deleted at once", 30}, {"DeleteMarker", "x", 30}, {"Version", "second", 20}, {"Version", "first", 20}} {
			fmt.Fprintf(w, "<%s><Key>prefix/key</Key><VersionId>%s</VersionId><LastModified>2020-01-01T00:00:%dZ</LastModified></%[1]s>", v.kind, v.id, v.second)
		}
		fmt.Fprint(w, "</ListVersionsResult>")
	})
	for second, want := range map[int]string{19: "", 20: "second", 29: "second", 30: "", 40: "newest"} {
		s := open(t, Config{Endpoint: endpoint, AccessKeyID: "id", SecretAccessKey: "hush", VersionsAt: time.Date(2020, 1, 1, 0, 0, second, 0, time.UTC)})
		var got string
		if err := GetJSON(t.Context(), s, "key", &got); want == "" {
			is(t, err, ErrNotFound)
		} else if got != want {
			t.Errorf("in second %d: %q, %v", second, got, err)
		}
	}
}
