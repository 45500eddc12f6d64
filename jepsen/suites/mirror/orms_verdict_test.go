package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// request is a line of a store's output, with spaces between these fields.
type request struct {
	kind, tag  string
	start, end int64  // Unix time in milliseconds
	id         string // of the row that it has made, or 0
	failure    string
}

func readRequests(file string) (requests []request, _ error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			return nil, fmt.Errorf("%s has the line %q", file, line)
		}
		start, startErr := strconv.ParseInt(fields[2], 10, 64)
		end, endErr := strconv.ParseInt(fields[3], 10, 64)
		if startErr != nil || endErr != nil {
			return nil, fmt.Errorf("%s has the line %q", file, line)
		}
		requests = append(requests, request{fields[0], fields[1], start, end, fields[4], strings.Join(fields[5:], " ")})
	}
	return requests, nil
}

// verifyStore wants one row for each request that has got an id, under that id, and no other row.
func verifyStore(ctx context.Context, server *fleet.Maria, store client, requests []request) error {
	query := "SELECT id, tag FROM %s.sales"
	if store.name == "wordpress" {
		query = "SELECT ID AS id, post_title AS tag FROM %[1]s.wp_posts WHERE post_excerpt = 'store'" +
			" UNION ALL SELECT comment_ID, comment_content FROM %[1]s.wp_comments WHERE comment_agent = 'store'"
	}
	rows, err := server.Rows(ctx, fmt.Sprintf(query, store.database()))
	if err != nil {
		return err
	}
	surplus := map[string]int{}
	for _, row := range rows {
		surplus[row["tag"]+" with id "+row["id"]]++
	}
	for _, r := range requests {
		if r.id != "0" {
			surplus[r.tag+" with id "+r.id]--
		}
	}
	maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 })
	if len(surplus) > 0 {
		return fmt.Errorf("rows beyond those that were confirmed: %v", surplus)
	}
	wrong, err := server.Rows(ctx, fmt.Sprintf("SELECT tag FROM %[1]s.sales s"+
		" WHERE 2 * total <> (SELECT COUNT(*) FROM %[1]s.parcels p WHERE sale_id = s.id AND p.tag = s.tag)"+
		" UNION ALL SELECT 'the sums' FROM %[1]s.sales HAVING SUM(total) <> (SELECT SUM(paid) FROM %[1]s.buyers)"+
		" OR SUM(total) <> (SELECT SUM(shipped) FROM %[1]s.articles) OR 2 * SUM(total) <> (SELECT COUNT(*) FROM %[1]s.parcels)", store.database()))
	if len(wrong) > 0 {
		err = errors.Join(err, fmt.Errorf("the tables disagree about %v", wrong))
	}
	return err
}

var causeOfFailure = regexp.MustCompile(stage.AnswerChanged + `(, at statement \d+)?|cannot be moved: [^;]*`)

// judgeSurvival reports the survivors by library, and the rest by cause. A failure counts even if its request began after a kill.
func judgeSurvival(t *testing.T, served map[string][]request, kills []int64) {
	var allHit, allFailed float64
	for _, name := range slices.Sorted(maps.Keys(served)) {
		var hit, failed float64
		causes := map[string]int{}
		for _, r := range served[name] {
			if r.failure != "" || slices.ContainsFunc(kills, func(at int64) bool { return r.start <= at && at <= r.end }) {
				hit++
			}
			if r.failure == "" {
				continue
			}
			failed++
			cause := causeOfFailure.FindString(r.failure)
			causes[r.kind+": "+cause]++
			if cause == "" || strings.HasPrefix(cause, stage.AnswerChanged) && !strings.Contains(r.failure, "Deadlock found") {
				t.Errorf("%s, %s %s: %s", name, r.kind, r.tag, r.failure)
			}
		}
		t.Logf("%s: %v of %v requests in flight have survived, among %d", name, hit-failed, hit, len(served[name]))
		for _, cause := range slices.Sorted(maps.Keys(causes)) {
			t.Logf("    %d × %s", causes[cause], cause)
		}
		allHit, allFailed = allHit+hit, allFailed+failed
	}
	t.Logf("all libraries: %v of %v, or %.1f %%", allHit-allFailed, allHit, 100*(1-allFailed/allHit))
	// The requests are drawn, so the count may exceed its bound by two standard deviations.
	const share = 0.05
	if allHit == 0 || allFailed > share*allHit+2*math.Sqrt(allHit*share*(1-share)) {
		t.Errorf("more than %v %% of the requests in flight fail", 100*share)
	}
}
