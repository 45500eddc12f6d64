package propose

import "context"

// Announcer records a request in the event log.
type Announcer interface {
	Announce(ctx context.Context) error
}

type announcerKey struct{}

// WithAnnouncer gives a request's context its Announcer.
func WithAnnouncer(ctx context.Context, a Announcer) context.Context {
	return context.WithValue(ctx, announcerKey{}, a)
}

// AnnouncerOf returns the request's Announcer, or nil.
func AnnouncerOf(ctx context.Context) Announcer {
	a, _ := ctx.Value(announcerKey{}).(Announcer)
	return a
}

// Announce commits the request's event. A handler calls it after its checks, and before an act that no proposal precedes.
// After an error the handler must not act.
func Announce(ctx context.Context) error {
	if a := AnnouncerOf(ctx); a != nil {
		return a.Announce(ctx)
	}
	return nil
}
