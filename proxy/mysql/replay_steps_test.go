package mysql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// replayStep sends commands of which one has an answer, and returns what the client sees. at is a part of that request.
type replayStep struct {
	at  string
	run func(*rawClient) string
}

func seenResult(r rawResult) string {
	return fmt.Sprintf("%q %v %d %d", r.rows, r.err, r.ok.Affected, r.ok.Status&(packet.StatusInTrans|packet.StatusAutocommit))
}

func textSteps(texts ...string) (steps []replayStep) {
	for _, text := range texts {
		steps = append(steps, replayStep{text, func(c *rawClient) string { return seenResult(c.query(text)) }})
	}
	return steps
}

// drawTransaction returns an opening, and then every kind of step in a drawn order.
func drawTransaction(seed uint64) []replayStep {
	var id uint32
	prepare := func(text string) replayStep {
		return replayStep{text, func(c *rawClient) string {
			var params, columns int
			id, params, columns = c.prepare(text)
			return fmt.Sprint(params, columns)
		}}
	}
	const execution, blob = "\x00\x00\x00\x17", 0xfc
	fetch := replayStep{"\x00\x00\x00\x1c", func(c *rawClient) string {
		c.send(packet.ComStmtFetch, append(u32(id), u32(2)...)...)
		rows, ok, e := c.fetched()
		return seenResult(rawResult{rows: rows, ok: ok, err: e})
	}}
	parts := [][]replayStep{
		textSteps("SET @a=@a+1", "UPDATE accounts SET n=n+@a"),
		textSteps("SELECT id, n, LAST_INSERT_ID(), REPEAT('x',500) FROM accounts ORDER BY id FOR UPDATE"),
		textSteps("INSERT INTO accounts VALUES (1,0,'')"), // an error
		textSteps("SAVEPOINT s", "DELETE FROM accounts WHERE id=2", "ROLLBACK TO s"),
		textSteps("USE information_schema", "USE shop"),
		textSteps("SELECT credit()"),
		{
			prepare("UPDATE accounts SET note=CONCAT(note,?) WHERE id=3"),
			{execution, func(c *rawClient) string {
				c.send(packet.ComStmtSendLongData, append(u32(id), 0, 0, 'l', 'o', 'n', 'g')...)
				return seenResult(c.execute(id, 0, 0, 1, blob, 0))
			}},
			{execution, func(c *rawClient) string { // without types
				defer c.send(packet.ComStmtClose, u32(id)...)
				return seenResult(c.execute(id, 0, 0, 0, 1, '!'))
			}},
		},
		{prepare("SELECT id, n FROM accounts ORDER BY id"), {execution, func(c *rawClient) string { return seenResult(c.execute(id, 1)) }}, fetch, fetch},
	}
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	openings := [][]string{{"BEGIN"}, {"SET autocommit=0", "UPDATE accounts SET n=n+1"}, {"BEGIN", "UPDATE accounts SET n=0", "ROLLBACK AND CHAIN"}}
	return append(textSteps(openings[seed%3]...), slices.Concat(parts...)...)
}

// replayAtEveryStep compares a transaction that loses its connection at each step with one that does not.
func replayAtEveryStep(t *testing.T, r *replayRig) {
	seeds := uint64(12)
	if testing.Short() {
		seeds = 3 // one for each opening
	}
	for seed := range seeds {
		steps, caps := drawTransaction(seed), replayCaps
		if seed%2 == 1 {
			caps &^= packet.CapDeprecateEOF
		}
		r.changeGroup(func(g *Group) { g.Pool.Max = int((seed + 1) / 2 % 2 * 4) })
		play := func(before func(i int)) (seen []string) {
			r.server.exec(t, freshAccounts)
			c := raw(t, r.addr, caps)
			defer c.l.Close()
			c.must("SET @a=5, last_insert_id=77")
			for i, step := range steps {
				before(i)
				seen = append(seen, step.run(c))
				if r.fault.Swap(nil) != nil {
					t.Fatalf("seed %d: the link was not cut at %q: %q", seed, step.at, seen)
				}
			}
			c.must("COMMIT")
			return append(seen, c.value("SELECT CONCAT(@a, GROUP_CONCAT(id,':',n,note ORDER BY id)) FROM accounts"))
		}
		want := play(func(int) {})
		got := play(func(i int) {
			if kind := (i + int(seed/3)) % 4; kind == 3 {
				r.failover(t)
			} else {
				r.fault.Store(&linkCut{at: steps[i].at, share: []float64{-1, 0, 0.7}[kind]})
			}
		})
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("seed %d, step %d: got %s, want %s", seed, i, got[i], want[i])
			}
		}
	}
}
