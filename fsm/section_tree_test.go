package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
)

// sectionModel is the table as a plain map, by what memdb would have as key.
type sectionModel map[string]*Section

// sorted is the rows in the order of their keys.
func (m sectionModel) sorted() (keys []string, rows []*Section) {
	keys = slices.Sorted(maps.Keys(m))
	for _, k := range keys {
		rows = append(rows, m[k])
	}
	return keys, rows
}

// same compares all that can be read of the table with the model.
func (m sectionModel) same(t *testing.T, tree *sectionTree, random *rand.Rand) {
	t.Helper()
	keys, want := m.sorted()
	if got := slices.Collect(tree.from(nil)); !slices.Equal(got, want) || tree.count != len(want) {
		t.Fatalf("%d sections, counted as %d, want %d", len(got), tree.count, len(want))
	}
	for range 10 {
		k := someKey(random)
		name := string(key(k.ID, k.Section))
		if got := tree.get(k.ID, k.Section); got != m[name] {
			t.Fatalf("%q is %+v, want %+v", k, got, m[name])
		}
		i, _ := slices.BinarySearch(keys, name)
		if got := slices.Collect(tree.from(&k)); !slices.Equal(got, want[i:]) {
			t.Fatalf("from %q on there are %d, want %d", k, len(got), len(want)-i)
		}
	}
}

// someKey is one of 9,000, among them empty ones and ones with zeros.
func someKey(random *rand.Rand) SectionKey {
	id := fmt.Sprintf("host-%d", random.IntN(3000))
	if random.IntN(10) == 0 {
		id = []string{"", "\x00", "\x00\x01", "\xff"}[random.IntN(4)]
	}
	return SectionKey{id, []string{"", "\x00", "status"}[random.IntN(3)]}
}

// wellFormed checks the nodes of a tree and counts its leaves.
func wellFormed(t *testing.T, node sectionNode, depth int) (leaves, height int) {
	t.Helper()
	b, ok := node.(*sectionBranch)
	if !ok {
		l := node.(*sectionLeaf)
		for i, row := range l.rows {
			if (row != nil) != (i < l.n) || (row != nil && l.marks[i] != sectionMark(row.ID, row.Section)) {
				t.Fatalf("row %d of %d in a leaf is %+v", i, l.n, row)
			}
		}
		return 1, depth
	}
	if b.n < 1 || len(b.keys) != b.n-1 {
		t.Fatalf("a branch has %d nodes and %d keys", b.n, len(b.keys))
	}
	for i, below := range b.nodes {
		if (below != nil) != (i < b.n) {
			t.Fatalf("node %d of %d in a branch is %v", i, b.n, below)
		}
		if below == nil {
			continue
		}
		n, h := wellFormed(t, below, depth+1)
		leaves += n
		if height != 0 && h != height {
			t.Fatalf("leaves at the heights %d and %d", height, h)
		}
		height = h
	}
	return leaves, height
}

// TestSectionTree lets a table grow and shrink by random transactions, some of which
// are dropped half-way, compared with a map. What was seen of it before must stay as it was.
func TestSectionTree(t *testing.T) {
	type moment struct {
		database
		rows []*Section
	}
	random := rand.New(rand.NewPCG(7, 7))
	db, model := newDatabase(), sectionModel{}
	var seen []moment
	for index := uint64(1); index <= 200; index++ {
		tx := db.begin(index, 1)
		puts := []int{9, 5, 1, 0}[index/50%4] // of 10 changes
		try := func(model sectionModel) {
			for range 1 + random.IntN(500) {
				k := someKey(random)
				name := string(key(k.ID, k.Section))
				if old := model[name]; random.IntN(10) < puts {
					model[name] = &Section{ID: k.ID, Section: k.Section, Index: index}
					tx.putSection(old, model[name])
				} else if old != nil {
					delete(model, name)
					tx.dropSection(old)
				}
			}
		}
		if random.IntN(4) == 0 {
			try(maps.Clone(model))
			tx.restart()
		}
		next := maps.Clone(model)
		try(next)
		if random.IntN(4) == 0 {
			tx.Abort()
		} else {
			db, model = tx.commit(), next
		}
		if index%10 == 0 {
			model.same(t, &db.sections, random)
			_, rows := model.sorted()
			seen = append(seen, moment{db.snapshot(), rows})
		}
		if index%5 == 0 && db.sections.root != nil {
			if leaves, _ := wellFormed(t, db.sections.root, 1); leaves > 20+len(model)/8 {
				t.Fatalf("%d leaves for %d sections", leaves, len(model))
			}
		}
	}
	most := 0
	for i, s := range seen {
		if got := slices.Collect(s.sections.from(nil)); !slices.Equal(got, s.rows) {
			t.Errorf("moment %d had %d sections, and has %d now", i, len(s.rows), len(got))
		}
		most = max(most, len(s.rows))
	}
	if most < 3*leafRows*branchNodes || len(model) > most/3 {
		t.Errorf("there were %d sections at most and %d in the end: that tries too little", most, len(model))
	}
}

// TestStatesStay has readers hash states again and again while entries are applied,
// some of which fail at their last command.
func TestStatesStay(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	m := New()
	var readers sync.WaitGroup
	for index := uint64(1); index <= 100; index++ {
		var parts [][]byte
		for _, i := range random.Perm(2000)[:1+random.IntN(100)] {
			change := SectionChange{Do: DoPut + uint8(random.IntN(2)), ID: fmt.Sprint(i)}
			parts = append(parts, encode(t, Header{Time: int64(index)}, &UpdateSections{Changes: []SectionChange{change}}))
		}
		before := m.State()
		hash := before.Hash()
		if _, err := m.ApplyAll(index, 1, Join(append(parts, encode(t, Header{}, &MarkState{})))); err == nil {
			t.Fatal("an entry that cannot be was applied")
		}
		if m.State() != before || before.Hash() != hash {
			t.Fatal("an entry that failed changed the state")
		}
		readers.Go(func() {
			for range 5 {
				if before.Hash() != hash {
					t.Errorf("the state at %d changed later", before.Index())
				}
			}
		})
		if _, err := m.ApplyAll(index, 1, Join(parts)); err != nil {
			t.Fatal(err)
		}
	}
	readers.Wait()
}

// TestSectionsInOrderFillLeaves: a restore, and names with a number, leave no room unused.
func TestSectionsInOrderFillLeaves(t *testing.T) {
	tree := sectionTree{}
	const n = 100 * leafRows
	for i := range n {
		tree.put(&Section{ID: fmt.Sprintf("%06d", i)})
	}
	if leaves, height := wellFormed(t, tree.root, 1); leaves != 100 || height != 3 {
		t.Errorf("%d leaves at height %d", leaves, height)
	}
}
