package proxy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
)

// ServesReads returns an error while the proxy refuses the reads of a host group because of reads_without_lease.
func ServesReads(p *Proxy) error {
	var refused []string
	for name, g := range p.live.Load().groups {
		if _, tooLong := g.fresh.CutOff(g.gate); tooLong {
			refused = append(refused, name)
		}
	}
	slices.Sort(refused)
	if refused != nil {
		return fmt.Errorf("reads of %s are refused: no lease and no answer of a keeper within reads_without_lease", strings.Join(refused, ", "))
	}
	return nil
}

// cutOffLog is what the log has said about a group since the keepers last answered.
type cutOffLog struct {
	served            uint64
	serving, refusing bool
}

// logCutOffReads says once in each outage that reads may be stale, and once that they are refused.
func (p *Proxy) logCutOffReads(ctx context.Context) {
	said := map[string]cutOffLog{}
	for wait.Sleep(ctx, serviceRound) {
		now := p.live.Load()
		maps.DeleteFunc(said, func(name string, _ cutOffLog) bool { return now.groups[name] == nil })
		for name, g := range now.groups {
			was, served, limit := said[name], g.fresh.Served(), now.conf.ReadsWithoutLease
			switch cutOff, tooLong := g.fresh.CutOff(g.gate); {
			case !cutOff:
				if was.serving || was.refusing {
					p.log.Info("reads are fresh again", "group", name, "served_without_lease", served-was.served)
				}
				was = cutOffLog{served: served}
			case tooLong && !was.refusing:
				was.refusing = true
				p.log.Warn("reads are refused and /readyz fails until a keeper answers", "group", name, "reads_without_lease", limit)
			case served > was.served && !was.serving && !tooLong:
				const text = "reads may be stale: this proxy has no lease, and no keeper answers"
				was.serving = true
				switch limit {
				case 0:
					p.log.Warn(text+"; set basic.reads_without_lease to a limit, or to forever", "group", name)
				case conf.Forever:
					p.log.Info(text, "group", name, "reads_without_lease", "forever")
				default:
					p.log.Warn(text, "group", name, "reads_without_lease", limit)
				}
			}
			said[name] = was
		}
	}
}
