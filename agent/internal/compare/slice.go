package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// attempts bounds the work on something that DDL or a lock disturbs.
const attempts = 8

var errSliceOver = errors.New("the slice is over")

// endsSlice tells the errors that say nothing about the object in work.
func endsSlice(err error) bool {
	_, refusal := errors.AsType[*api.Error](err)
	return refusal || errors.Is(err, errSliceOver) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || len(obstacles(err)) > 0
}

// persist repeats f while DDL or a lock disturbs it.
func persist(ctx context.Context, f func() error) error {
	for n := 1; ; n++ {
		err := f()
		if n == attempts || endsSlice(err) || !errors.Is(err, errChanging) && !isOneOf(err, disturbed) {
			return err
		}
		if !wait.Sleep(ctx, time.Duration(n)*20*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// slice is the work for one order.
type slice struct {
	logins           Logins
	only             []string
	nontransactional bool            // only such tables are wanted
	recent           map[string]bool // unless nil, only these tables are wanted, and those that some server lacks
	unlogged         *api.UnloggedLook
	names            *inventory
	servers          []*server // the primary first
	locker           *server   // a second session on the primary, opened on demand
	pace             pace
	ends             time.Time

	at     cursor
	answer api.CompareAnswer
}

// run returns nil at the end of the comparison.
func (c *slice) run(ctx context.Context) error {
	defer c.close(ctx)
	if err := c.connect(ctx); err != nil {
		return err
	}
	if c.unlogged != nil && c.unlogged.CountOnly {
		return c.countWrites(ctx)
	}
	first := c.at.Object == object{} && c.recent == nil // the lists and estimates of a first slice open every table
	var picked map[object]bool
	if first {
		var err error
		picked, err = c.findNontransactional(ctx)
		if err != nil || c.nontransactional && len(picked) == 0 {
			return err
		}
	}
	if len(c.servers) == 1 {
		return nil
	}
	if err := c.names.review(ctx, c.servers); err != nil {
		return err
	}
	databases, err := c.names.list(ctx, c.servers, listDatabases, "")
	if err != nil {
		return err
	}
	if first {
		if err := c.begin(ctx, databases, picked); err != nil {
			return err
		}
	}
	for _, database := range from(databases, object{Schema: c.at.Object.Schema}) {
		if len(c.only) > 0 && !reaches(c.only, database) {
			continue
		}
		if err := c.compareDatabase(ctx, database); err != nil {
			return err
		}
	}
	return nil
}

// reaches reports whether one of the names is that of the database, or may be that of an object in it.
func reaches(names []string, database entry) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name+".", database.Schema+".") })
}

func (c *slice) close(ctx context.Context) {
	var closing sync.WaitGroup
	for _, s := range append([]*server{c.locker}, c.servers...) {
		closing.Go(func() { s.close(ctx, c.logins) })
	}
	closing.Wait()
}

// findNontransactional returns the primary's tables without transactions, and names them in the answer.
func (c *slice) findNontransactional(ctx context.Context) (map[object]bool, error) {
	var tables []object
	err := persist(ctx, func() (err error) {
		tables, err = c.servers[0].nontransactional(ctx)
		return err
	})
	if !c.nontransactional && !endsSlice(err) { // a whole comparison covers them without this list
		err = nil
	}
	found := map[object]bool{}
	for _, o := range tables {
		found[o] = true
		if c.wanted(o) && len(c.answer.Nontransactional) < api.MaxCompareResults {
			c.answer.Nontransactional = append(c.answer.Nontransactional, o.String())
		}
	}
	return found, err
}

func (c *slice) connect(ctx context.Context) error {
	if err := doAll(c.servers, func(s *server) error { return s.open(ctx, c.logins) }); err != nil {
		return err
	}
	for i, s := range c.servers {
		if j := slices.IndexFunc(c.servers, func(other *server) bool { return other.serverID == s.serverID }); j < i {
			return &obstacle{Server: s.address, Kind: api.ObstacleUnreachable, Reason: "it has the server_id of " + c.servers[j].address + ", so both may be one server"}
		}
	}
	if err := c.servers[0].stillPrimary(ctx); err != nil {
		return err
	}
	err := catchUp(ctx, c.servers, c.lag())
	networkTime(c.servers) // the logins do not count
	c.pace.since = time.Now()
	return err
}

func (c *slice) wanted(o object) bool {
	return len(c.only) == 0 || slices.Contains(c.only, o.Schema) || slices.Contains(c.only, o.String())
}

// chosen is wanted for a listed object.
func (c *slice) chosen(e entry) bool {
	if c.recent != nil {
		return e.partial || e.ahead || c.recent[e.String()]
	}
	return c.wanted(e.object)
}

// begin refuses a name that matches nothing, which would pass, and estimates the work.
func (c *slice) begin(ctx context.Context, databases []entry, nontransactional map[object]bool) (err error) {
	unknown := slices.Clone(c.only)
	note := func(e entry) {
		known := e.String()
		unknown = slices.DeleteFunc(unknown, func(name string) bool { return name == known })
	}
	for _, database := range databases {
		note(database)
		if !reaches(unknown, database) {
			continue
		}
		lists, err := c.allObjects(ctx, database)
		if err != nil {
			return err
		}
		for e := range merged(lists, object{}) {
			note(e)
		}
	}
	if len(unknown) > 0 {
		return api.Errorf(api.BadRequest, "no server has %.200q outside its system databases: want DATABASE or DATABASE.TABLE", unknown[0])
	}
	c.at.TablesTotal, c.at.RowsTotal, err = c.servers[0].estimate(ctx, func(o object) bool {
		return c.wanted(o) && (!c.nontransactional || nontransactional[o])
	})
	return err
}

// allObjects lists a database, and what it has on any server.
func (c *slice) allObjects(ctx context.Context, database entry) ([][]entry, error) {
	lists := [][]entry{{database}}
	for _, l := range []nameList{listTablesAndViews, listTriggers, listRoutines, listEvents} {
		entries, err := c.names.list(ctx, c.servers, l, database.Schema)
		if err != nil {
			return nil, err
		}
		lists = append(lists, entries)
	}
	return lists, nil
}

// objects lists a database's objects of the kinds that the order wants.
func (c *slice) objects(ctx context.Context, database entry) ([][]entry, error) {
	if c.unlogged != nil {
		tables, err := c.changedTables(ctx, database.Schema)
		return [][]entry{tables}, err
	}
	if c.recent != nil {
		tables, err := c.names.list(ctx, c.servers, listTablesAndViews, database.Schema)
		return [][]entry{tables}, err
	}
	if !c.nontransactional {
		return c.allObjects(ctx, database)
	}
	tables, err := c.names.list(ctx, c.servers[:1], listNontransactional, database.Schema)
	return [][]entry{tables}, err
}

func (c *slice) compareDatabase(ctx context.Context, database entry) error {
	schema := database.Schema
	last := object{Schema: schema, Name: "\U0010FFFF"} // no name has this character
	if c.at.passed(last) {
		return nil
	}
	lists, err := c.objects(ctx, database)
	if endsSlice(err) {
		return err
	} else if err != nil {
		c.answer.Uncompared = append(c.answer.Uncompared, api.Uncompared{Table: schema, Reason: "its objects cannot be listed: " + reason(err)})
	}
	for e := range merged(lists, c.at.Object) {
		if c.at.passed(e.object) || !c.chosen(e) {
			continue
		}
		c.at.enter(e.object)
		if err := persist(ctx, func() error { return c.compareObject(ctx, e) }); endsSlice(err) {
			return err
		} else if err != nil {
			c.uncompared(err)
		}
		c.at.finish()
		if err := c.rest(ctx); err != nil {
			return err
		}
	}
	c.at.enter(last) // a listing is work too, also if it gives nothing to compare
	c.at.finish()
	return c.rest(ctx)
}

func (c *slice) compareObject(ctx context.Context, e entry) error {
	if e.Kind == kindTable {
		err := c.compareTable(ctx, e.object)
		if damaged(err) && !endsSlice(err) {
			return c.compareDamaged(ctx, e.object)
		}
		return err
	}
	define := func(s *server) (definition, error) { return s.define(ctx, e) }
	seen, err := onAll(c.servers, define)
	if err != nil {
		return err
	}
	return c.compareDefinitions(ctx, seen, define)
}

func (c *slice) compareTable(ctx context.Context, o object) error {
	alike, err := c.describeAlike(ctx, o)
	if err != nil {
		return err
	}
	if alike != nil && len(c.servers) > 1 {
		return (&walk{slice: c, table: alike, servers: c.servers}).run(ctx)
	}
	tables := make([]*table, len(c.servers))
	describe := func(s *server) (definition, error) {
		t, err := s.describe(ctx, o)
		if err != nil {
			return definition{}, err
		}
		tables[slices.Index(c.servers, s)] = t
		return t.definition, nil
	}
	seen, err := onAll(c.servers, describe)
	if err == nil {
		err = c.compareDefinitions(ctx, seen, describe)
	}
	if err != nil || !tables[0].exists() || tables[0].rowless() {
		return err
	}
	w := walk{slice: c, table: tables[0]}
	if c.recent != nil && (w.table.engine == "memory" || w.table.readable() != nil) { // no run could find a difference in its rows
		return nil
	}
	if err := w.table.readable(); err != nil {
		return err
	}
	for i, s := range c.servers {
		switch {
		case tables[i].shape() == w.table.shape():
			w.servers = append(w.servers, s)
		case tables[i].exists():
			c.uncompared(fmt.Errorf("its rows on %s were not compared, because the columns, the key or the engine differ there", s.address))
		}
	}
	if len(w.servers) == 1 {
		return nil
	}
	return w.run(ctx)
}

// rest follows each piece of work. It returns errSliceOver when the time is up or the answer is nearly full.
func (c *slice) rest(ctx context.Context) error {
	c.pace.discount(networkTime(c.servers))
	if time.Since(c.ends) < overtime-2*longestPause {
		if err := c.pace.pause(ctx); err != nil {
			return err
		}
	}
	// Under constant DDL each slice lists names again. It then goes on for as long again, so that listing is at most half of the work.
	ends := c.ends.Add(min(c.pace.span(2*c.names.relisting), overtime/4))
	if time.Now().After(ends) || max(len(c.answer.Differences), len(c.answer.Uncompared), len(c.answer.Unfinished)) >= api.MaxCompareResults/2 {
		return errSliceOver
	}
	return nil
}

// differs reports a difference of the object in work, or extends the range of a like one.
func (c *slice) differs(d api.DataDifference) {
	d.Table = c.at.Object.String()
	i := slices.IndexFunc(c.answer.Differences, func(e api.DataDifference) bool {
		return e.Table == d.Table && e.Kind == d.Kind && e.Key == d.Key && e.Detail == d.Detail && slices.EqualFunc(e.Sides, d.Sides, slices.Equal)
	})
	switch {
	case i >= 0:
		known := &c.answer.Differences[i]
		known.To, known.Harmless = d.To, known.Harmless && d.Harmless
	case len(c.answer.Differences) < api.MaxCompareResults:
		c.answer.Differences = append(c.answer.Differences, d)
	default:
		c.uncompared(errors.New("it has more differences than are listed"))
	}
}

// uncompared names the object in work, once, with all of its reasons.
func (c *slice) uncompared(why error) {
	name := c.at.Object.String()
	i := slices.IndexFunc(c.answer.Uncompared, func(u api.Uncompared) bool { return u.Table == name })
	if i < 0 {
		c.answer.Uncompared = append(c.answer.Uncompared, api.Uncompared{Table: name, Reason: reason(why)})
	} else if u := &c.answer.Uncompared[i]; !strings.Contains(u.Reason, reason(why)) {
		u.Reason = reason(fmt.Errorf("%s; %w", u.Reason, why))
	}
}
