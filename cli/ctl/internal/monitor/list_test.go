package monitor

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

func TestAProxysOldErrorIsDimmed(t *testing.T) {
	c := api.MonitorContact{Error: "refused", ErrorAt: time.Unix(1000, 0)}
	message, current := text.Clock(c.ErrorAt)+" refused", lastErrorCell(c)
	c.Seen = c.ErrorAt.Add(time.Hour)
	if old := lastErrorCell(c); current != (text.Cell{Text: message, Style: text.Bad}) || old != (text.Cell{Text: message, Style: text.Weak}) {
		t.Error(current, old)
	}
}
