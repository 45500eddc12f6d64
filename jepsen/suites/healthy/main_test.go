package healthy

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/chaos"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// fixedSeeds run when no flag picks anything. They draw both features, the pool and the split.
const fixedSeeds = "9,10,19"

var (
	seedsFlag   = flag.String("seeds", "", "run these seeds, as in 1,2,10-20")
	drawFlag    = flag.Int("draw", 0, "run so many seeds, which ZERO_SEED draws")
	entriesFlag = flag.String("entries", "", "run these entries together, as in brake,agent-disk-full@db3")
	eachFlag    = flag.String("each", "", "run each entry alone whose name matches this regular expression")
	turnsFlag   = flag.Int("turns", 1, "let up to so many entries of -each take turns on one site; above 1, those of -entries take turns too")
	deathFlag   = flag.String("death", string(ofProcess), "how the primary dies with -entries and -each: process or host")
)

var part chaos.Part

func TestMain(m *testing.M) {
	flag.Var(&part, "part", "run only a part of the entries of -each, as in 2/4")
	if _, err := fleet.Isolate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func TestHealthyMeansFailover(t *testing.T) {
	plans, err := picked()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range plans {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			p.run(t)
		})
	}
}

// picked returns the plans that the flags ask for.
func picked() (plans []plan, err error) {
	seeds, end := *seedsFlag, death(*deathFlag)
	if end != ofProcess && end != ofHost {
		return nil, fmt.Errorf("-death %s: want %s or %s", end, ofProcess, ofHost)
	}
	if seeds == "" && *drawFlag == 0 && *entriesFlag == "" && *eachFlag == "" {
		seeds = fixedSeeds
	}
	for span := range strings.FieldsFuncSeq(seeds, func(r rune) bool { return r == ',' }) {
		from, to, isRange := strings.Cut(span, "-")
		if !isRange {
			to = from
		}
		first, err1 := strconv.ParseUint(from, 10, 32)
		last, err2 := strconv.ParseUint(to, 10, 32)
		if err1 != nil || err2 != nil || last < first {
			return nil, fmt.Errorf("-seeds %s: want numbers and ranges, as in 1,2,10-20", seeds)
		}
		for seed := first; seed <= last; seed++ {
			plans = append(plans, draw(seed))
		}
	}
	random := testkit.Rand("seeds")
	for range *drawFlag {
		plans = append(plans, draw(uint64(random.Uint32())))
	}
	features, err := fleet.ParseFeatures(cmp.Or(os.Getenv("ZERO_FEATURES"), "none"))
	if err != nil {
		return nil, fmt.Errorf("ZERO_FEATURES: %w", err)
	}
	drawn := len(plans)
	if *entriesFlag != "" {
		p, err := parsePlan(*entriesFlag, end)
		if err != nil {
			return nil, err
		}
		if *turnsFlag > 1 {
			p = p.takingTurns()
		}
		plans = append(plans, p)
	}
	if *eachFlag != "" {
		matches, err := regexp.Compile(*eachFlag)
		if err != nil {
			return nil, fmt.Errorf("-each: %w", err)
		}
		entries := slices.DeleteFunc(playable(), func(e *entry) bool { return !matches.MatchString(e.name) })
		if len(entries) == 0 {
			return nil, fmt.Errorf("-each %s: no entry matches", *eachFlag)
		}
		plans = append(plans, spread(chaos.PartOf(part, entries), max(*turnsFlag, 1), end)...)
	}
	for i := drawn; i < len(plans); i++ {
		plans[i].features = features
	}
	return plans, nil
}
