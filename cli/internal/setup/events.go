package setup

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
)

// An agent turns its primary's event_scheduler on, and so may a restart. Events that did not run before must not start by that.

// eventSteps come before the restart of an adopted server.
func (h *host) eventSteps() []step {
	switch found := h.Server.Found; {
	case found.Events == 0:
	case h.Origin == adoptedReplica:
		return []step{{"events", "Disable this replica's scheduled events, as replication does. Its promotion enables those that ran on the primary.", h.disableReplicaEvents}}
	case h.Origin == adoptedPrimary && h.RestartPrimary && h.eventsAreIdle(found):
		return []step{{"events", "Disable the scheduled events, which do not run because event_scheduler is off.", h.disableIdleEvents}}
	}
	return nil
}

// eventsAreIdle reports whether the primary has enabled events that do not run, unless setup's own restart has stopped them.
func (h *host) eventsAreIdle(now dbserver.Facts) bool {
	stoppedBySetup := h.RestartPrimary && h.Server.Found.On("event_scheduler")
	return now.Events > 0 && !now.On("event_scheduler") && !stoppedBySetup
}

func (h *host) disableIdleEvents(ctx context.Context) error {
	admin, now, err := h.running(ctx)
	if err != nil || !h.eventsAreIdle(now) {
		return err
	}
	names, err := admin.DisableEvents(ctx, now)
	if len(names) > 0 {
		h.result.next("These scheduled events did not run, and are disabled now: %s. To start one, run ALTER EVENT ... ENABLE on the primary.", strings.Join(names, ", "))
	}
	return err
}

func (h *host) disableReplicaEvents(ctx context.Context) error {
	admin, now, err := h.running(ctx)
	if err != nil {
		return err
	}
	_, err = admin.DisableEvents(ctx, now)
	return err
}

// noteEvents says what arming does to the events of a primary whose scheduler is off.
func (h *host) noteEvents(ctx context.Context, now dbserver.Facts) error {
	if now.Events == 0 || now.On("event_scheduler") || h.did(stepManage) {
		return nil
	}
	names, err := h.login.EnabledEvents(ctx)
	if err != nil {
		return err
	}
	outcome := "These events ran before setup's restart, and run again"
	if h.eventsAreIdle(now) {
		outcome = "These events do not run now, so they are disabled first, until you run ALTER EVENT ... ENABLE"
	}
	h.result.note("The agent turns event_scheduler on. %s: %s.", outcome, strings.Join(names, ", "))
	return nil
}
