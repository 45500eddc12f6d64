package drill

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/resolve"
)

// failingNames reports dead DNS. No trial shows it, because the last good addresses keep the links working.
func failingNames() []api.Finding {
	failing := resolve.Failing()
	if len(failing) == 0 {
		return nil
	}
	why := "no name server answers"
	if failing[0].IsNotFound {
		why = "no such host"
	}
	others := ""
	if len(failing) > 1 {
		others = fmt.Sprintf(", and DNS fails for %d more", len(failing)-1)
	}
	return []api.Finding{finding.DNSFailing.New("the name %s does not resolve there (%s)%s: it has only the last good addresses, and forgets them at a restart",
		failing[0].Name, why, others)}
}
