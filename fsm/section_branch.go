package fsm

import "slices"

// branchNodes is how many nodes a branch has at most.
const branchNodes = 16

// sectionBranch is an inner node. keys[i] separates nodes[i] from nodes[i+1], whose rows start at
// that key. A split or join replaces the keys slice, so copies of a branch can share it.
type sectionBranch struct {
	made  uint64
	n     int
	keys  []SectionKey // n-1
	nodes [branchNodes]sectionNode
}

// own returns the branch if this entry made it, and otherwise a copy.
func (b *sectionBranch) own(t *sectionTree) *sectionBranch {
	if b.made == t.made {
		return b
	}
	mine := *b
	mine.made = t.made
	return &mine
}

// find is the node that has, or would have, the key.
func (b *sectionBranch) find(id, section string) int {
	low, high := 0, len(b.keys)
	for low < high {
		if middle := (low + high) / 2; b.keys[middle].compare(id, section) <= 0 {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

func (b *sectionBranch) get(id, section string, mark uint8) *Section {
	return b.nodes[b.find(id, section)].get(id, section, mark)
}

func (b *sectionBranch) put(t *sectionTree, s *Section, mark uint8) (node, next sectionNode, key SectionKey) {
	b = b.own(t)
	i := b.find(s.ID, s.Section)
	b.nodes[i], next, key = b.nodes[i].put(t, s, mark)
	if next == nil {
		return b, nil, key
	}
	i++
	if b.n < branchNodes {
		b.insert(i, next, key)
		return b, nil, key
	}
	if i == branchNodes { // as in a leaf
		right := &sectionBranch{made: t.made, n: 1}
		right.nodes[0] = next
		return b, right, key
	}
	right, between := b.split(t)
	if i <= b.n {
		b.insert(i, next, key)
	} else {
		right.insert(i-b.n, next, key)
	}
	return b, right, between
}

// split moves the second half to a new branch, which begins at key.
func (b *sectionBranch) split(t *sectionTree) (right *sectionBranch, key SectionKey) {
	const half = branchNodes / 2
	right = &sectionBranch{made: t.made, n: branchNodes - half, keys: slices.Clone(b.keys[half:])}
	copy(right.nodes[:], b.nodes[half:])
	clear(b.nodes[half:])
	key = b.keys[half-1]
	b.n, b.keys = half, slices.Clone(b.keys[:half-1])
	return right, key
}

// insert puts a node that begins at key at position i.
func (b *sectionBranch) insert(i int, node sectionNode, key SectionKey) {
	copy(b.nodes[i+1:], b.nodes[i:b.n])
	b.nodes[i] = node
	b.n++
	b.keys = slices.Concat(b.keys[:i-1], []SectionKey{key}, b.keys[i-1:])
}

// remove deletes node i and the key before it. The first node takes the key after it.
func (b *sectionBranch) remove(i int) {
	copy(b.nodes[i:], b.nodes[i+1:b.n])
	b.n--
	b.nodes[b.n] = nil
	i = max(i-1, 0)
	if len(b.keys) > 0 {
		b.keys = slices.Concat(b.keys[:i], b.keys[i+1:])
	}
}

func (b *sectionBranch) drop(t *sectionTree, s *Section, mark uint8) sectionNode {
	b = b.own(t)
	i := b.find(s.ID, s.Section)
	b.nodes[i] = b.nodes[i].drop(t, s, mark)
	if b.nodes[i] == nil {
		b.remove(i)
		if b.n == 0 {
			return nil
		}
		return b
	}
	for _, left := range []int{i, i - 1} {
		if left < 0 || left+1 >= b.n {
			continue
		}
		if both := b.nodes[left].join(t, b.nodes[left+1], b.keys[left]); both != nil {
			b.nodes[left] = both
			b.remove(left + 1)
			break
		}
	}
	return b
}

func (b *sectionBranch) join(t *sectionTree, next sectionNode, key SectionKey) sectionNode {
	right := next.(*sectionBranch)
	if b.n+right.n > branchNodes*3/4 {
		return nil
	}
	b = b.own(t)
	copy(b.nodes[b.n:], right.nodes[:right.n])
	b.n += right.n
	b.keys = slices.Concat(b.keys, []SectionKey{key}, right.keys)
	return b
}

func (b *sectionBranch) each(from *SectionKey, yield func(*Section) bool) bool {
	i := 0
	if from != nil {
		i = b.find(from.ID, from.Section)
	}
	for ; i < b.n; i++ {
		if !b.nodes[i].each(from, yield) {
			return false
		}
		from = nil
	}
	return true
}
