package chaos

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/fault/clock"
)

// Build compiles the test variants into dir, from the sources around the working directory. The variants have a movable wall clock,
// deliberate bugs (tag "control") or fault points. A short run needs only the fault points.
func Build(ctx context.Context, dir string, all bool) error {
	if err := buildPoints(ctx, dir, all); err != nil || !all {
		return err
	}
	for program, tags := range map[string]string{programClock: "", programControl: "control"} {
		if err := clock.Build(ctx, clock.BuildConfig{
			ModuleDir: ".", Out: filepath.Join(dir, program), Packages: []string{"./cli/zerokeeper"}, Tags: tags,
		}); err != nil {
			return fmt.Errorf("build %s: %w", program, err)
		}
	}
	return nil
}
