package store

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"regexp"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// readPatience is how long one read is repeated, over all attempts of the client.
	// Each attempt signs anew, and its share must stay below the 15 minutes for which a signature is valid.
	readPatience = 15 * time.Minute
	longestPause = 4 * time.Second
	maxAnswer    = 16 << 20 // bytes of a listing's page or a refusal
)

var throttlePattern = regexp.MustCompile(`<Code>(SlowDown|Throttl|RequestThrottled|RequestLimitExceeded|TooManyRequests)`)

type patienceKey struct{}

// CallerRepeats marks ctx for a caller that repeats failed operations itself, for up to limit, and reports its wait.
// Throttled reads then fail at once. A later page of a listing is still repeated, because the caller could only start over.
func CallerRepeats(ctx context.Context, limit time.Duration) context.Context {
	return context.WithValue(ctx, patienceKey{}, limit)
}

// repeater repeats a read while the storage throttles it, and a later page of a listing during any outage.
// It lies below the client, which cannot continue a listing from its token.
// Other failures of a first request are returned, so that a wrong endpoint shows at once.
type repeater struct{ next http.RoundTripper }

func (t repeater) RoundTrip(r *http.Request) (*http.Response, error) {
	query := r.URL.Query()
	laterPage := query.Get("continuation-token") != "" || query.Get("key-marker") != ""
	limit, callerRepeats := r.Context().Value(patienceKey{}).(time.Duration)
	if r.Method != http.MethodGet || callerRepeats && !laterPage {
		return t.next.RoundTrip(r)
	}
	if !callerRepeats || limit > readPatience {
		limit = readPatience
	}
	pauses := wait.Backoff{Min: minio.DefaultRetryUnit, Max: longestPause}
	for began := time.Now(); ; {
		answer, again, err := t.try(r, laterPage)
		if !again || time.Since(began) >= limit/attempts {
			return answer, err
		}
		if !wait.Sleep(r.Context(), wait.Jitter(pauses.Next())) {
			return nil, context.Cause(r.Context())
		}
	}
}

// try sends the request once. With again, the answer is in memory and needs no Close.
func (t repeater) try(r *http.Request, laterPage bool) (_ *http.Response, again bool, _ error) {
	answer, err := t.next.RoundTrip(r)
	if err != nil || !laterPage && answer.StatusCode < http.StatusBadRequest {
		return answer, laterPage, err
	}
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	_ = answer.Body.Close() // only read
	if err != nil {
		return nil, laterPage, err
	}
	answer.Body = io.NopCloser(bytes.NewReader(body))
	throttled := answer.StatusCode == http.StatusTooManyRequests || answer.StatusCode >= http.StatusBadRequest && throttlePattern.Match(body)
	return answer, throttled || laterPage && answer.StatusCode >= http.StatusInternalServerError, nil
}
