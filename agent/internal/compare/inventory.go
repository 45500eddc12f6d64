package compare

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// addedBy has, for each list, the status variables that count the statements which can add to it. DROP needs none, because an
// object that is absent from all servers passes.
var addedBy = map[nameList][]string{
	listDatabases:        {"Com_create_db", "Com_alter_db_upgrade"},
	listTablesAndViews:   {"Com_create_table", "Com_alter_table", "Com_rename_table", "Com_import", "Com_create_sequence", "Com_create_view"},
	listNontransactional: {"Com_create_table", "Com_alter_table", "Com_rename_table", "Com_import", "Com_create_sequence"},
	listTriggers:         {"Com_create_trigger", "Com_rename_table"},
	listRoutines:         {"Com_create_procedure", "Com_create_function", "Com_create_package", "Com_create_package_body"},
	listEvents:           {"Com_create_event", "Com_alter_event"},
}

// ddlCounts says how much DDL a server's process has begun, logged or not. A statement that ends long after it was counted on the
// primary is counted again when a replica applies it.
type ddlCounts struct {
	address string
	started time.Time
	status  map[string]string
}

func (s *server) ddlCounts(ctx context.Context) (ddlCounts, error) {
	counts := ddlCounts{address: s.address, status: map[string]string{}}
	variables := slices.Concat(slices.Collect(maps.Values(addedBy))...)
	query := "SHOW GLOBAL STATUS WHERE variable_name IN ('Uptime','" + strings.Join(variables, "','") + "')"
	if err := s.each(ctx, query, func(_, row []string) { counts.status[row[0]] = row[1] }); err != nil {
		return counts, err
	}
	uptime, err := strconv.ParseInt(counts.status["Uptime"], 10, 64)
	if err != nil {
		return counts, fmt.Errorf("%s: read Uptime: %w", s.address, err)
	}
	counts.started = time.Now().Add(-time.Duration(uptime) * time.Second)
	return counts, nil
}

// unchanged reports whether both counts are of one process, which has begun no statement between them that adds to the list.
func (l nameList) unchanged(was, now ddlCounts) bool {
	const rounding = 2 * time.Second // Uptime has whole seconds
	sameProcess := was.address == now.address && now.started.Sub(was.started).Abs() < rounding
	return sameProcess && !slices.ContainsFunc(addedBy[l], func(name string) bool { return was.status[name] != now.status[name] })
}

// inventory keeps the names of the databases, and of the objects of one database, from slice to slice. To list them in each slice
// would cost the square of their number. Its loss costs only another listing.
type inventory struct {
	counts   []ddlCounts // read before the lists
	schema   string
	lists    map[nameList][]entry // each in order, and from all servers
	outdated map[nameList]bool

	described descriptions

	relisting time.Duration // what the outdated lists have cost the current slice
}

func newInventory() *inventory {
	return &inventory{lists: map[nameList][]entry{}, outdated: map[nameList]bool{}, described: descriptions{}}
}

// review begins a slice. It notes which lists may lack a name by now.
func (v *inventory) review(ctx context.Context, servers []*server) error {
	counts, err := onAll(servers, func(s *server) (ddlCounts, error) { return s.ddlCounts(ctx) })
	if err != nil {
		return err
	}
	for l := range v.lists {
		if !slices.EqualFunc(v.counts, counts, l.unchanged) {
			v.outdated[l] = true
		}
	}
	v.counts, v.relisting = counts, 0
	return nil
}

// enter forgets the lists of another database.
func (v *inventory) enter(schema string) {
	if schema != v.schema {
		v.schema = schema
		maps.DeleteFunc(v.lists, func(l nameList, _ []entry) bool { return l != listDatabases })
	}
}

// list returns in order what any of the servers has. The caller must not change it. listDatabases ignores schema.
func (v *inventory) list(ctx context.Context, servers []*server, l nameList, schema string) ([]entry, error) {
	if l != listDatabases {
		v.enter(schema)
	}
	entries, known := v.lists[l]
	if known && !v.outdated[l] {
		return entries, nil
	}
	began := time.Now()
	var each [][]entry
	err := persist(ctx, func() (err error) {
		each, err = onAll(servers, func(s *server) ([]entry, error) { return s.list(ctx, l, schema) })
		return err
	})
	if err != nil {
		return nil, err
	}
	entries = slices.Concat(each...)
	slices.SortFunc(entries, func(a, b entry) int { return a.compare(b.object) })
	for i := range entries { // only the first of equal entries stays
		last := i + len(servers) - 1
		entries[i].partial = last >= len(entries) || entries[last].object != entries[i].object
	}
	entries = slices.Clone(slices.CompactFunc(entries, func(a, b entry) bool { return a.object == b.object }))
	v.lists[l], v.outdated[l] = entries, false
	if known {
		v.relisting += time.Since(began)
	}
	return entries, nil
}

// from returns the end of an ordered list that begins at o.
func from(entries []entry, o object) []entry {
	i, _ := slices.BinarySearchFunc(entries, o, entry.compare)
	return entries[i:]
}

// merged yields in order the entries of ordered lists, beginning at start.
func merged(lists [][]entry, start object) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		rest := make([][]entry, len(lists))
		for i, entries := range lists {
			rest[i] = from(entries, start)
		}
		for {
			rest = slices.DeleteFunc(rest, func(entries []entry) bool { return len(entries) == 0 })
			slices.SortFunc(rest, func(a, b []entry) int { return a[0].compare(b[0].object) })
			if len(rest) == 0 || !yield(rest[0][0]) {
				return
			}
			rest[0] = rest[0][1:]
		}
	}
}
