package describe

import (
	"fmt"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// Hold describes a brake or maintenance: operator, period and reason.
func Hold(h *api.Hold) string {
	if h == nil {
		return ""
	}
	end := "until it is taken off"
	if h.Until != nil {
		end = "until " + text.Clock(*h.Until)
	}
	return fmt.Sprintf("by %s since %s, %s: %s", h.By, text.Clock(h.Since), end, h.Reason)
}
