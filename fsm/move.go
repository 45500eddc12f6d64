package fsm

import (
	"reflect"
	"slices"
)

// moveServer gives a server another address in every row that names it. So it keeps its role, its place in the semi-sync
// set and every mark against it. Events keep the address that they were recorded with.
func (t *txn) moveServer(c *PublishConfig) *Refusal {
	from, to := c.MovedFrom, c.MovedTo
	if from == "" && to == "" {
		return nil
	}
	var old *HostGroup
	for _, g := range all[HostGroup](t.Txn, tableGroups, nil) {
		switch {
		case g.Removed:
		case slices.Contains(g.Datasources, to) || g.Replica(to) != "":
			return refuse(CodeConflict, "%s cannot move to %s, which is another server of host group %s", clip(from), to, g.Name)
		case g.Cluster == c.Cluster && slices.Contains(g.Datasources, from):
			old = g
		}
	}
	switch {
	case old == nil || !validName(to):
		return refuse(CodeKeyMissing, "cluster %s has no server %q that could move to %q", c.Cluster, clip(from), clip(to))
	case old.OpenSwitch != "":
		return refuse(CodeSwitchInProgress, "%s cannot move while switch %s is open", from, old.OpenSwitch)
	case old.Rewind.IsOpen():
		return errRewinding(old)
	case old.IsFrozen():
		return refuse(CodeGroupFrozen, "%s cannot move while host group %s is frozen: %s", from, old.Name, old.Frozen)
	}
	g := readdressed(old, from, to)
	if !slices.ContainsFunc(c.Groups, func(s GroupSpec) bool { return s.Name == g.Name && slices.Equal(s.Datasources, g.Datasources) }) {
		return refuse(CodeConfigCheck, "host group %s: a move puts %s in the place of %s, and changes no other server", g.Name, to, from)
	}
	// Earlier orders name the former address, and the primary's agent must store the new set.
	g.Generation++
	g.Step, g.RecordVersion = StepIdle, t.index
	g.PrimaryMoved = g.PrimaryMoved || g.Primary() == to
	t.put(tableGroups, g)
	readdressRows[Agent](t, tableAgents, from, to)
	readdressRows[Switch](t, tableSwitches, from, to)
	readdressRows[Task](t, tableTasks, from, to)
	readdressRows[RollingRestart](t, tableRestarts, from, to)
	readdressRows[MonitorHost](t, tableMonitorHosts, from, to)
	if v := first[Verification](t.Txn, tableVerifications, key(g.Name)); v != nil {
		v = readdressed(v, from, to)
		v.Version++ // refuses a result that was computed with the former address
		t.put(tableVerifications, v)
	}
	return nil
}

func readdressRows[T any](t *txn, name, from, to string) {
	keyOf := tables[slices.IndexFunc(tables, func(one table) bool { return one.name == name })].key
	for _, old := range all[T](t.Txn, name, nil) {
		row := readdressed(old, from, to)
		if !slices.Equal(keyOf(old), keyOf(row)) {
			t.drop(name, old)
		}
		if !reflect.DeepEqual(old, row) {
			t.put(name, row)
		}
	}
}

// readdressed returns a deep copy of a row in which each string that equals from is to. It names no field, so it misses none.
func readdressed[T any](row *T, from, to string) *T {
	moved := *row
	readdress(reflect.ValueOf(&moved).Elem(), from, to)
	return &moved
}

func readdress(v reflect.Value, from, to string) {
	switch kind := v.Kind(); {
	case kind == reflect.String && v.String() == from:
		v.SetString(to)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			readdress(v.Field(i), from, to)
		}
	case kind == reflect.Slice && v.Len() > 0:
		v.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
		for i := range v.Len() {
			readdress(v.Index(i), from, to)
		}
	}
}
