package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	versionsInterval = 10 * time.Minute
	versionsRetry    = 10 * time.Second
	versionsTimeout  = time.Minute
)

// WatchVersions tells alarm, until ctx ends, whether old versions may pile up in a bucket. The empty text means no.
// s must come from Open. For a directory WatchVersions returns at once.
func WatchVersions(ctx context.Context, s Store, alarm func(text string)) {
	bucket, ok := s.(*s3)
	for pause := time.Duration(0); ok && wait.Sleep(ctx, pause); {
		text, known := bucket.pileUp(ctx)
		pause = versionsRetry
		if known {
			pause = versionsInterval
			alarm(text)
		} // a write reports an outage
	}
}

// pileUp says why old versions may pile up, or nothing.
func (s *s3) pileUp(ctx context.Context) (text string, known bool) {
	ctx, cancel := context.WithTimeout(ctx, versionsTimeout)
	defer cancel()
	// The answers to writes tell as much as the bucket's setting, and need no further right.
	if !s.wrote.Load() {
		return "", false
	}
	if !s.versioned.Load() {
		return "", true
	}
	rules, err := s.core.GetBucketLifecycle(ctx, s.bucket)
	switch said := minio.ToErrorResponse(err); {
	case err == nil && slices.ContainsFunc(rules.Rules, s.expiresVersions):
		return "", true
	case err == nil, said.Code == "NoSuchLifecycleConfiguration":
		return fmt.Sprintf("%s keeps old versions, and no lifecycle rule removes them: merges and expiry free no space", s), true
	case said.StatusCode/100 == 4, said.Code == "NotImplemented":
		return fmt.Sprintf("%s keeps old versions, and its lifecycle rules are unreadable (%.64s): without a rule, merges and expiry free no space",
			s, said.Code), true
	}
	return "", false
}

// expiresVersions reports whether a rule removes every old version below the prefix. A rule that keeps some never frees a deleted object.
func (s *s3) expiresVersions(r lifecycle.Rule) bool {
	f, expiry := r.RuleFilter, r.NoncurrentVersionExpiration
	narrowed := !f.Tag.IsEmpty() || len(f.And.Tags) > 0 ||
		f.ObjectSizeLessThan+f.ObjectSizeGreaterThan+f.And.ObjectSizeLessThan+f.And.ObjectSizeGreaterThan > 0
	return r.Status == "Enabled" && expiry.NoncurrentDays > 0 && expiry.NewerNoncurrentVersions == 0 &&
		!narrowed && strings.HasPrefix(s.prefix, r.Prefix+f.Prefix+f.And.Prefix)
}

// noteWrite learns from a successful write whether the bucket keeps versions.
func (s *s3) noteWrite(version string) {
	s.versioned.Store(version != "" && version != "null")
	s.wrote.Store(true)
}
