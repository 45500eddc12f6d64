package crypt

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// ErrPlainText means that a host without recipients must not add to an encrypted archive.
var ErrPlainText = errors.New("this host would upload plain text")

// noticeTrust is how long the storage's answer about a notice counts.
const noticeTrust = 5 * time.Second

// notice tells the other hosts of a group that its archive is encrypted. Only its existence counts.
type notice struct {
	Since time.Time `json:"since"`
}

// notices remembers the last archive that Admit has accepted.
type notices struct {
	mu      sync.Mutex
	archive string
	checked time.Time
}

func (n *notices) fresh(archive string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.archive == archive && time.Since(n.checked) < noticeTrust
}

func (n *notices) keep(archive string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.archive, n.checked = archive, time.Now()
}

func noticeKey(group string) string { return store.Name(group) + "/encrypted.json" }

// AllowPlain lets hosts without recipients add to a host group's archive again, and reports whether they were refused.
// A host that still has recipients marks the archive again with its next upload.
func AllowPlain(ctx context.Context, s store.Store, group string) (changed bool, err error) {
	body, err := s.Get(ctx, noticeKey(group))
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	if err == nil {
		err = errors.Join(body.Close(), s.Delete(ctx, noticeKey(group)))
	}
	return err == nil, err
}

// Admit must precede each upload of data to a host group's archive. With recipients it marks the archive as encrypted.
// Without recipients it refuses a marked archive with ErrPlainText, unless the recipients are None.
func (k *Keys) Admit(ctx context.Context, s store.Store, group string) error {
	seen := &notices{}
	if k != nil && k.notices != nil {
		seen = k.notices
	}
	key := noticeKey(group)
	archive := key + " in " + s.String()
	if k != nil && k.plain || seen.fresh(archive) {
		return nil
	}
	body, err := s.Get(ctx, key)
	marked, encrypts := err == nil, k.Recipients() != ""
	switch {
	case marked:
		err = body.Close()
	case errors.Is(err, store.ErrNotFound) && encrypts:
		err = store.PutJSON(ctx, s, key, notice{time.Now().UTC()})
	case errors.Is(err, store.ErrNotFound):
		err = nil
	}
	if marked && !encrypts {
		return fmt.Errorf("%w: the archive of host group %s in %s is encrypted: give this agent the --backup-recipients of the others, "+
			"or --backup-recipients %s to end the encryption", ErrPlainText, group, s, None)
	}
	if err == nil {
		seen.keep(archive)
	}
	return err
}
