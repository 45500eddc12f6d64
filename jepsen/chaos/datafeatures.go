package chaos

import (
	"context"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// drawFeatures returns the pool and the read split of a run. Controls keep the defaults, so that only their bug differs from a
// sound fleet. So do the proxies of a release, which may not know the keys.
func drawFeatures(s *Scenario, seed uint64) fleet.Features {
	switch {
	case s.Data == nil || s.Control != "" || s.Data.Released != "":
		return fleet.Features{}
	case s.Data.Bin == dirPoints: // one seed behind, so that seed 1 plays both the defaults (G8, G14) and both features (G9, G19)
		return fleet.DrawFeatures(seed - 1)
	}
	return fleet.DrawFeatures(seed)
}

// awaitFeatures waits until the metrics of every proxy show a new use of the run's features.
func (d *Data) awaitFeatures(ctx context.Context) error {
	return each(len(d.Proxies), func(i int) error {
		db, err := openAsApplication(d.Proxies[i].MySQL())
		if err != nil {
			return err
		}
		defer db.Close()
		return d.run.features.AwaitUse(ctx, d.Proxies[i].Proxy, db, dataTable)
	})
}
