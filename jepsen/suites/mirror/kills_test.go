package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	applicationKills = 20
	killsTime        = 20 * time.Minute
	customers        = 3 // each has a thread of the application
)

// shops are the same application twice. A request either buys in a transaction, which locks the customer, computes a sum, and
// uses a generated id under a savepoint, or it inserts one free sample. Each shop has a proxy of its own.
var shops = []client{
	{name: "django", command: []string{"/usr/bin/python3", script("django/shop.py")}, patience: killsTime},
	{name: "rails", command: []string{"ruby", script("rails/shop.rb")}, patience: killsTime},
}

// shopSchema has no unique key on request, because that would refuse a doubled write.
var shopSchema = []string{
	"CREATE DATABASE %s",
	"GRANT ALL ON %s.* TO " + stage.AppUser,
	"CREATE TABLE %s.customers (id BIGINT PRIMARY KEY, spent INT NOT NULL)",
	"CREATE TABLE %s.purchases (id BIGINT AUTO_INCREMENT PRIMARY KEY, customer_id BIGINT NOT NULL, request VARCHAR(32) NOT NULL, price INT NOT NULL)",
	"CREATE TABLE %s.items (id BIGINT AUTO_INCREMENT PRIMARY KEY, purchase_id BIGINT NOT NULL, request VARCHAR(32) NOT NULL, FOREIGN KEY (purchase_id) REFERENCES purchases (id))",
	"INSERT INTO %s.customers VALUES (1, 0), (2, 0), (3, 0)",
}

// TestApplicationsThroughKills: with replay, Django and Rails see no error when the primary is killed, unless an answer has changed.
// Every server has exactly the confirmed purchases, under the ids that the applications got.
func TestApplicationsThroughKills(t *testing.T) {
	if !*long {
		t.Skip("needs -long: make applications")
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	f := fleet.ForTest(t, fleet.Options{Cost: fleet.Core})
	ctx, cancel := context.WithTimeout(t.Context(), killsTime)
	defer cancel()
	st, err := stage.Set(ctx, f, stage.Config{Replay: true, Switch: stage.Unattended, Features: fleet.DrawFeatures(testkit.Seed())})
	must(err)
	s := &scene{Stage: st}

	var running sync.WaitGroup
	defer func() { cancel(); running.Wait() }()
	answers := make([]map[string]any, len(shops))
	for i, shop := range shops {
		for _, statement := range shopSchema {
			must(s.Servers[0].Exec(ctx, fmt.Sprintf(statement, shop.database())))
		}
		running.Go(func() {
			var err error
			if answers[i], err = s.play(ctx, shop, way{"through the proxy", s.Proxies[i].MySQL(), s.Proxies[i].MySQL()}, "pool"); err != nil {
				t.Error(err)
				cancel()
			}
		})
	}
	primary := 0
	must(awaitPurchases(ctx, s.Servers[primary]))
	for n := range applicationKills {
		must(s.Servers[primary].Kill())
		_, err = s.AwaitSuccessor(ctx, primary)
		must(err)
		primary, err = s.Rejoin(ctx)
		must(err)
		must(awaitPurchases(ctx, s.Servers[primary]))
		t.Logf("after kill %d, all customers buy on %s", n+1, s.Servers[primary].Name())
	}
	for _, shop := range shops {
		must(os.WriteFile(filepath.Join(f.Dir(), shop.database(), "stop"), nil, 0o600))
	}
	running.Wait()
	must(s.CaughtUp(ctx, primary))
	for i, shop := range shops {
		confirmed, failed := answers[i]["confirmed"].(map[string]any), answers[i]["errors"].(map[string]any)
		for request, text := range failed {
			if !strings.Contains(fmt.Sprint(text), stage.AnswerChanged) {
				t.Errorf("%s, request %s: %s", shop.name, request, text)
			}
		}
		for _, server := range s.Servers {
			if err := verifyShop(ctx, server, shop.database(), confirmed); err != nil {
				t.Errorf("%s on %s: %v", shop.name, server.Name(), err)
			}
		}
		replayed, err := s.Proxies[i].Counted(ctx, "zero_proxy_replays_total", `result="replayed"`)
		must(err)
		t.Logf("%s: %d requests confirmed, %d failed, %v replayed", shop.name, len(confirmed), len(failed), replayed)
		if replayed == 0 {
			t.Errorf("no transaction of %s was replayed", shop.name)
		}
	}
}

// awaitPurchases waits until every customer of every shop has bought again.
func awaitPurchases(ctx context.Context, primary *fleet.Maria) error {
	ctx, cancel := context.WithTimeout(ctx, 2*atWork)
	defer cancel()
	for _, shop := range shops {
		last, err := primary.Value(ctx, "SELECT COALESCE(MAX(id), 0) FROM "+shop.database()+".purchases")
		if err != nil {
			return err
		}
		err = testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
			buyers, err := primary.Rows(ctx, "SELECT DISTINCT customer_id FROM "+shop.database()+".purchases WHERE price > 0 AND id > "+last)
			if err == nil && len(buyers) < customers {
				err = fmt.Errorf("only the customers %v of %s buy", buyers, shop.name)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// verifyShop takes the purchase's id for each confirmed request.
func verifyShop(ctx context.Context, server *fleet.Maria, database string, confirmed map[string]any) error {
	purchases, err := server.Rows(ctx, fmt.Sprintf("SELECT id, request, price, "+
		"(SELECT COUNT(*) FROM %[1]s.items i WHERE purchase_id = p.id AND i.request = p.request) AS items FROM %[1]s.purchases p", database))
	if err != nil {
		return err
	}
	var wrong []error
	if len(purchases) != len(confirmed) {
		wrong = append(wrong, fmt.Errorf("%d purchases were confirmed, and %d are there", len(confirmed), len(purchases)))
	}
	for _, p := range purchases {
		if id := fmt.Sprint(confirmed[p["request"]]); id != p["id"] || p["items"] != p["price"] {
			wrong = append(wrong, fmt.Errorf("the purchase %v must have the confirmed id %s, and one item unless it is free", p, id))
		}
	}
	sums, err := server.Rows(ctx, fmt.Sprintf("SELECT * FROM %[1]s.customers c WHERE spent <> (SELECT SUM(price) FROM %[1]s.purchases WHERE customer_id = c.id)", database))
	if len(sums) > 0 {
		wrong = append(wrong, fmt.Errorf("the customers %v have not spent the sum of their purchases", sums))
	}
	return errors.Join(append(wrong, err)...)
}
