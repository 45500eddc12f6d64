package compare

import (
	"context"
	"errors"
	"fmt"
	"maps"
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
	logins  Logins
	only    []string
	picked  map[object]bool // for an order with Nontransactional; otherwise nil
	servers []*server       // the primary first
	locker  *server         // a second session on the primary, opened on demand
	pace    pace
	ends    time.Time

	at     cursor
	answer api.CompareAnswer
}

// run returns nil at the end of the comparison.
func (c *slice) run(ctx context.Context) error {
	defer c.close(ctx)
	if err := c.connect(ctx); err != nil {
		return err
	}
	if err := c.findNontransactional(ctx); err != nil || len(c.servers) == 1 || c.picked != nil && len(c.picked) == 0 {
		return err
	}
	lists, err := onAll(c.servers, func(s *server) ([]string, error) { return s.schemas(ctx) })
	if err != nil {
		return err
	}
	schemas := slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
	schemas = slices.DeleteFunc(schemas, func(schema string) bool {
		named := func(name string) bool { return strings.HasPrefix(name+".", schema+".") }
		return schema < c.at.Object.Schema || len(c.only) > 0 && !slices.ContainsFunc(c.only, named)
	})
	if c.at.Object == (object{}) {
		if err := c.begin(ctx, schemas); err != nil {
			return err
		}
	}
	for _, schema := range schemas {
		if err := c.compareSchema(ctx, schema); err != nil {
			return err
		}
	}
	return nil
}

func (c *slice) close(ctx context.Context) {
	var closing sync.WaitGroup
	for _, s := range append([]*server{c.locker}, c.servers...) {
		closing.Go(func() { s.close(ctx, c.logins) })
	}
	closing.Wait()
}

// findNontransactional names such tables in the first answer, and notes them if the order wants no others.
func (c *slice) findNontransactional(ctx context.Context) error {
	first := c.at.Object == object{}
	if !first && c.picked == nil {
		return nil
	}
	var tables []object
	err := persist(ctx, func() (err error) {
		tables, err = c.servers[0].nontransactional(ctx)
		return err
	})
	if c.picked == nil && !endsSlice(err) { // a whole comparison covers them without this list
		err = nil
	}
	for _, o := range tables {
		if c.picked != nil {
			c.picked[o] = true
		}
		if first && c.wanted(o) && len(c.answer.Nontransactional) < api.MaxCompareResults {
			c.answer.Nontransactional = append(c.answer.Nontransactional, o.String())
		}
	}
	return err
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
	err := catchUp(ctx, c.servers, lagLimit)
	c.pace.since = time.Now()
	return err
}

func (c *slice) wanted(o object) bool {
	if c.picked != nil && !c.picked[o] {
		return false
	}
	return len(c.only) == 0 || slices.Contains(c.only, o.Schema) || slices.Contains(c.only, o.String())
}

// begin refuses a name that matches nothing, which would pass, and estimates the work.
func (c *slice) begin(ctx context.Context, schemas []string) (err error) {
	unknown := slices.DeleteFunc(slices.Clone(c.only), func(name string) bool { return slices.Contains(schemas, name) })
	for i := 0; i < len(schemas) && len(unknown) > 0; i++ {
		_, catalogs, err := c.objects(ctx, schemas[i])
		if err != nil {
			return err
		}
		for _, catalog := range catalogs {
			for o := range catalog {
				unknown = slices.DeleteFunc(unknown, func(name string) bool { return name == o.String() })
			}
		}
	}
	if len(unknown) > 0 {
		return api.Errorf(api.BadRequest, "no server has %.200q outside its system databases: want DATABASE or DATABASE.TABLE", unknown[0])
	}
	c.at.TablesTotal, c.at.RowsTotal, err = c.servers[0].estimate(ctx, c.wanted)
	return err
}

// objects returns, in order, what remains to compare in a database on any server, and each server's catalog.
func (c *slice) objects(ctx context.Context, schema string) (objects []object, catalogs []map[object]definition, err error) {
	err = persist(ctx, func() (err error) {
		catalogs, err = onAll(c.servers, func(s *server) (map[object]definition, error) { return s.catalog(ctx, schema, kinds...) })
		return err
	})
	for _, catalog := range catalogs {
		objects = slices.AppendSeq(objects, maps.Keys(catalog))
	}
	slices.SortFunc(objects, object.compare)
	return slices.DeleteFunc(slices.Compact(objects), func(o object) bool { return c.at.passed(o) || !c.wanted(o) }), catalogs, err
}

func (c *slice) compareSchema(ctx context.Context, schema string) error {
	last := object{Schema: schema, Name: "\U0010FFFF"} // no name has this character
	if c.at.passed(last) {
		return nil
	}
	objects, catalogs, err := c.objects(ctx, schema)
	if endsSlice(err) {
		return err
	} else if err != nil {
		c.answer.Uncompared = append(c.answer.Uncompared, api.Uncompared{Table: schema, Reason: "its objects cannot be listed: " + reason(err)})
		c.at.enter(last)
		c.at.finish()
		return c.rest(ctx)
	}
	for _, o := range objects {
		c.at.enter(o)
		if err := persist(ctx, func() error { return c.compareObject(ctx, o, catalogs) }); endsSlice(err) {
			return err
		} else if err != nil {
			c.uncompared(err)
		}
		c.at.finish()
		if err := c.rest(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *slice) compareObject(ctx context.Context, o object, catalogs []map[object]definition) error {
	if o.Kind == kindTable {
		err := c.compareTable(ctx, o)
		if damaged(err) && !endsSlice(err) {
			return c.compareDamaged(ctx, o)
		}
		return err
	}
	var seen []definition
	for _, catalog := range catalogs {
		seen = append(seen, catalog[o])
	}
	return c.settle(ctx, seen, func(s *server) (definition, error) {
		catalog, err := s.catalog(ctx, o.Schema, o.Kind)
		return catalog[o], err
	})
}

func (c *slice) compareTable(ctx context.Context, o object) error {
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
		err = c.settle(ctx, seen, describe)
	}
	if err != nil || !tables[0].exists() || tables[0].rowless() {
		return err
	}
	w := walk{slice: c, table: tables[0]}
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
	if time.Since(c.ends) < overtime-2*longestPause {
		if err := c.pace.pause(ctx); err != nil {
			return err
		}
	}
	if time.Now().After(c.ends) || max(len(c.answer.Differences), len(c.answer.Uncompared)) >= api.MaxCompareResults/2 {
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
		c.answer.Differences[i].To = d.To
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
