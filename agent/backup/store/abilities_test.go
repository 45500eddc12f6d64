package store

import (
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func mockBucket(t *testing.T, handler http.HandlerFunc) Store {
	return open(t, Config{Endpoint: serve(t, handler), AccessKeyID: "id", SecretAccessKey: "hush"})
}

func TestListDir(t *testing.T) {
	d := directory(t.TempDir())
	for _, key := range []string{"g/a/1", "g/a/b/2", "g/a-b/1", "g/file", "h/1"} {
		is(t, PutJSON(t.Context(), d, key, 1), nil)
	}
	bucket := mockBucket(t, func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("delimiter") == "/" && r.FormValue("prefix") == "prefix/g/" {
			io.WriteString(w, `<ListBucketResult><Contents><Key>prefix/g/file</Key><Size>2</Size></Contents>
				<CommonPrefixes><Prefix>prefix/g/a-b/</Prefix></CommonPrefixes><CommonPrefixes><Prefix>prefix/g/a/</Prefix></CommonPrefixes></ListBucketResult>`)
		}
	})
	for _, s := range []Store{d, struct{ Store }{d}, bucket} {
		objects, dirs, err := ListDir(t.Context(), s, "g")
		if err != nil || len(objects) != 1 || objects[0].Key != "g/file" || objects[0].Size != 2 || !slices.Equal(dirs, []string{"g/a", "g/a-b"}) {
			t.Errorf("%T: %v, %v, %v", s, objects, dirs, err)
		}
	}
	_, _, err := ListDir(t.Context(), d, "none")
	is(t, err, nil)
	_, _, err = ListDir(t.Context(), d+"/unmounted", "g")
	is(t, err, ErrNoBucket)
}

func TestDeleteAll(t *testing.T) {
	var batches, singles atomic.Int32
	var unable atomic.Bool
	s := mockBucket(t, func(w http.ResponseWriter, r *http.Request) {
		var asked struct{ Object []struct{ Key string } }
		switch {
		case strings.HasSuffix(r.URL.Path, "locked"):
			refuse(w, http.StatusForbidden, "AccessDenied", "")
		case r.Method == http.MethodDelete:
			singles.Add(1)
			w.WriteHeader(http.StatusNoContent)
		case unable.Load() || xml.NewDecoder(r.Body).Decode(&asked) != nil:
			refuse(w, http.StatusNotImplemented, "NotImplemented", "")
		default:
			batches.Add(1)
			io.WriteString(w, "<DeleteResult>")
			for _, o := range asked.Object {
				if o.Key != "prefix/locked" {
					fmt.Fprintf(w, "<Deleted><Key>%s</Key></Deleted>", o.Key)
				}
			}
			io.WriteString(w, "</DeleteResult>")
		}
	})
	var keys []string
	for i := range 2500 {
		keys = append(keys, fmt.Sprint(i))
	}
	is(t, DeleteAll(t.Context(), s, keys), nil)
	is(t, DeleteAll(t.Context(), s, []string{"1", "locked"}), ErrDenied)
	unable.Store(true)
	is(t, DeleteAll(t.Context(), s, keys[:5]), nil)
	if batches.Load() != 4 || singles.Load() != 5 {
		t.Errorf("%d batches and %d single requests", batches.Load(), singles.Load())
	}
}

func TestAFailedPageDoesNotRestartTheListing(t *testing.T) {
	var first, second atomic.Int32
	s := mockBucket(t, func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("continuation-token") == "" {
			first.Add(1)
			io.WriteString(w, `<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>
				<Contents><Key>prefix/a</Key><StorageClass>GLACIER_IR</StorageClass></Contents></ListBucketResult>`)
			return
		}
		switch n := second.Add(1); {
		case n < 5:
			refuse(w, http.StatusInternalServerError, "InternalError", "")
			return
		case n == 5:
			w.Header().Set("Content-Length", "9999") // the connection breaks within the page
		}
		io.WriteString(w, `<ListBucketResult><Contents><Key>prefix/b</Key><StorageClass>GLACIER</StorageClass></Contents></ListBucketResult>`)
	})
	objects, err := s.List(CallerRepeats(t.Context(), time.Hour), "")
	if err != nil || first.Load() != 1 || !slices.Equal(objects, []Object{{Key: "a"}, {Key: "b", ColdClass: "GLACIER"}}) {
		t.Fatalf("%v, %v after %d starts", objects, err, first.Load())
	}
}

// throttledUntil answers without a network.
type throttledUntil time.Time

func (u throttledUntil) RoundTrip(*http.Request) (*http.Response, error) {
	if time.Now().Before(time.Time(u)) {
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: io.NopCloser(strings.NewReader("<Error><Code>SlowDown</Code></Error>"))}, nil
	}
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestReadsOutlastThrottling(t *testing.T) {
	for length, want := range map[time.Duration]int{4 * time.Minute: http.StatusOK, time.Hour: http.StatusServiceUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			answer, err := repeater{throttledUntil(time.Now().Add(length))}.RoundTrip(&http.Request{Method: http.MethodGet, URL: &url.URL{}})
			if err != nil || answer.StatusCode != want {
				t.Errorf("throttled for %s: %v, %v", length, answer, err)
			}
		})
	}
}

func TestColdObject(t *testing.T) {
	s := mockBucket(t, func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, http.StatusForbidden, "InvalidObjectState", "")
	})
	_, err := s.Get(t.Context(), "key")
	says(t, err, ErrCold, "RestoreObject")
	is(t, err, ErrDenied)
}

func TestRegionOf(t *testing.T) {
	for host, want := range map[string]string{
		"s3.eu-central-1.amazonaws.com": "eu-central-1", "s3-fips.us-gov-west-1.amazonaws.com:443": "us-gov-west-1",
		"s3.us-west-004.backblazeb2.com": "us-west-004", "s3-accelerate.amazonaws.com": "us-east-1",
		"s3.amazonaws.com": "us-east-1", "s3.site.example.com": "us-east-1", "127.0.0.1:9000": "us-east-1",
	} {
		if got := regionOf(url.URL{Scheme: "https", Host: host}); got != want {
			t.Errorf("%s: %s, want %s", host, got, want)
		}
	}
}

func TestOneWriteASecond(t *testing.T) {
	var last atomic.Int64
	s := mockBucket(t, func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); len(body) == 0 || time.Since(time.Unix(0, last.Load())) < time.Second {
			refuse(w, http.StatusTooManyRequests, "ServiceUnavailable", "")
			return
		}
		last.Store(time.Now().UnixNano())
	})
	is(t, write(t, s), nil)
	is(t, write(t, s), nil)
}
