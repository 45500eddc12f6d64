package health

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestUntestedSeriesIsOneNote(t *testing.T) {
	if got := untestedSeries("orders", []string{"11.8.9-MariaDB", ""}); got != nil {
		t.Errorf("a tested series and a silent agent: %+v", got)
	}
	got := untestedSeries("orders", []string{"11.8.9-MariaDB", "12.3.2-MariaDB", "12.3.3-MariaDB"})
	if len(got) != 1 || got[0].Severity != api.SeverityNote || !strings.Contains(got[0].Text, "runs MariaDB 12.3, which") {
		t.Errorf("got %+v", got)
	}
}
