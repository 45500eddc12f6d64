package store

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestOldVersionsAreAnnounced(t *testing.T) {
	rule := func(status, filter, expiry string) string {
		return fmt.Sprintf("<LifecycleConfiguration><Rule><Status>%s</Status><Filter>%s</Filter><NoncurrentVersionExpiration>%s"+
			"</NoncurrentVersionExpiration></Rule></LifecycleConfiguration>", status, filter, expiry)
	}
	const days = "<NoncurrentDays>7</NoncurrentDays>"
	for i, c := range []struct{ version, rules, want string }{
		{"", "AccessDenied", ""},
		{"1", "NoSuchLifecycleConfiguration", "no lifecycle rule"},
		{"1", "AccessDenied", "unreadable (AccessDenied)"},
		{"1", rule("Enabled", "", days), ""},
		{"1", rule("Enabled", "<Prefix>prefix/</Prefix>", days), ""},
		{"1", rule("Enabled", "<Prefix>prefix/orders</Prefix>", days), "no lifecycle rule"},
		{"1", rule("Enabled", "<Tag><Key>a</Key><Value>b</Value></Tag>", days), "no lifecycle rule"},
		{"1", rule("Enabled", "", days+"<NewerNoncurrentVersions>1</NewerNoncurrentVersions>"), "no lifecycle rule"},
		{"1", rule("Disabled", "", days), "no lifecycle rule"},
	} {
		s := open(t, Config{AccessKeyID: "id", SecretAccessKey: "hush", Endpoint: serve(t, func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			switch {
			case r.Method == http.MethodPut:
				w.Header().Set("X-Amz-Version-Id", c.version)
			case strings.HasPrefix(c.rules, "<"):
				io.WriteString(w, c.rules)
			default:
				refuse(w, http.StatusForbidden, c.rules, "")
			}
		})}).(*s3)
		if _, known := s.pileUp(t.Context()); known {
			t.Error("known before the first write")
		}
		is(t, write(t, s), nil)
		if text, known := s.pileUp(t.Context()); !known || !strings.Contains(text, c.want) || c.want == "" && text != "" {
			t.Errorf("case %d: %q, %v", i, text, known)
		}
	}
}

func TestLockedObjectIsNamed(t *testing.T) {
	s := open(t, Config{AccessKeyID: "id", SecretAccessKey: "hush", Endpoint: serve(t, func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, http.StatusBadRequest, "InvalidRequest", "WORM protects hush")
	})})
	says(t, s.Delete(t.Context(), "key"), ErrDenied, "delete key in s3://bucket/prefix")
	says(t, write(t, s), ErrDenied, "is locked")
}
