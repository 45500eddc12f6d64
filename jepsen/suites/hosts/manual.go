package hosts

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// ErrPage marks a page of the manual that the lab cannot follow.
var ErrPage = errors.New("this page cannot be followed")

// Page is a page of the manual.
type Page struct {
	Name   string
	Blocks []*Block
	// Variant ends the headings of another flavour, such as " on MySQL". Where a block's first line names a section of install.md,
	// that flavour's section replaces it, if there is one.
	Variant string
	dir     string
}

// Block is a list of commands.
type Block struct {
	Page    string
	Line    int    // of its fence
	Section string // the heading above it
	Hosts   []string
	InTurn  bool     // run on one host at a time, in order; otherwise concurrently
	After   []string // headings of install.md whose commands for hosts of this kind come first
	AfterOn []string // where those commands run: Hosts, unless the first line names others
	Script  string
	Typed   bool
}

// String says where the block is.
func (b *Block) String() string { return fmt.Sprintf("%s:%d, %q", b.Page, b.Line, b.Section) }

// turns groups the hosts that run the block at the same time.
func (b *Block) turns() [][]string {
	if b.InTurn {
		return slices.Collect(slices.Chunk(b.Hosts, 1))
	}
	return [][]string{b.Hosts}
}

// inTurn is how a block says that the order among its hosts matters.
const inTurn = "one after the other"

// where matches a block's first line: "# on k1, k2 and k3". Either inTurn or a list of headings in install.md may follow,
// the latter with hosts of its own: "# on ops: after Package of install.md on k4".
var (
	where    = regexp.MustCompile(`^# on ([a-z0-9, ]+)(?:: (` + inTurn + `|after ([A-Za-z, ]+) of install\.md(?: on ([a-z0-9, ]+))?))?$`)
	hostName = regexp.MustCompile(`^[a-z]+[0-9]*$`)
)

// ReadPage reads a page. Every "sh" block must name its hosts, or begin with "# example", which leaves it out.
// With "page.md#anchor" it reads only that heading and the headings below it. More anchors may follow, each with its "#".
func ReadPage(path string) (*Page, error) {
	parts := strings.Split(path, "#")
	path, anchors := parts[0], parts[1:]
	whole, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text := string(whole)
	for _, anchor := range anchors {
		if strings.TrimSpace(chapter(text, anchor)) == "" {
			return nil, fmt.Errorf("%s: %w: no heading has the anchor #%s", path, ErrPage, anchor)
		}
	}
	if len(anchors) > 0 {
		text = chapter(text, anchors...)
	}
	p, err := parsePage(filepath.Base(path), text)
	if err != nil {
		return nil, err
	}
	p.dir = filepath.Dir(path)
	return p, nil
}

var notAnchor = regexp.MustCompile(`[^\pL\pN_ -]`)

// chapter empties the lines outside the given headings' parts of the page, so that the others keep their numbers.
func chapter(text string, anchors ...string) string {
	lines := strings.Split(text, "\n")
	level, fenced := 0, false // level is 0 outside the chapter
	for i, line := range lines {
		if strings.HasPrefix(line, "```") {
			fenced = !fenced
		}
		if marks, title, _ := strings.Cut(line, " "); !fenced && strings.HasPrefix(marks, "#") {
			if slices.Contains(anchors, strings.ReplaceAll(notAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")) {
				level = len(marks)
			} else if len(marks) <= level {
				level = 0
			}
		}
		if level == 0 {
			lines[i] = ""
		}
	}
	return strings.Join(lines, "\n")
}

func parsePage(name, text string) (*Page, error) {
	p := &Page{Name: name}
	var section, fence string
	var block *Block
	inside := false
	for i, line := range strings.Split(text, "\n") {
		kind, isFence := strings.CutPrefix(line, "```")
		switch {
		case isFence && inside:
			if block != nil {
				p.Blocks = append(p.Blocks, block)
			}
			inside, block = false, nil
		case isFence:
			if inside, fence = true, strings.TrimSpace(kind); fence == "sh" {
				block = &Block{Page: name, Line: i + 1, Section: section}
			} else if fence == "" {
				return nil, fmt.Errorf("%s:%d: %w: a block without a language: want sh for commands, text for all else", name, i+1, ErrPage)
			}
		case block != nil && block.Hosts == nil && strings.HasPrefix(line, "# example"):
			block = nil
		case block != nil && block.Hosts == nil:
			if err := block.begin(line); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", name, i+1, err)
			}
		case block != nil:
			block.Script += line + "\n"
		case !inside && strings.HasPrefix(line, "#"):
			section = strings.TrimSpace(strings.TrimLeft(line, "#"))
		}
	}
	if inside {
		return nil, fmt.Errorf("%s: %w: the last block has no end", name, ErrPage)
	}
	return p, nil
}

// begin reads the first line.
func (b *Block) begin(line string) error {
	found := where.FindStringSubmatch(line)
	if found == nil {
		return fmt.Errorf("%w: commands begin with a line such as \"# on k1, k2 and k3\", not with %q", ErrPage, line)
	}
	var err error
	if b.Hosts, err = parseHosts(found[1]); err != nil {
		return err
	}
	b.InTurn = found[2] == inTurn
	if found[3] != "" {
		b.After = strings.Split(found[3], ", ")
		b.AfterOn, err = parseHosts(cmp.Or(found[4], found[1]))
	}
	return err
}

// parseHosts reads a list such as "k1, k2 and k3".
func parseHosts(list string) ([]string, error) {
	var hosts []string
	for _, word := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' }) {
		if word == "and" {
			continue
		}
		if !hostName.MatchString(word) {
			return nil, fmt.Errorf("%w: %q is no host", ErrPage, word)
		}
		hosts = append(hosts, word)
	}
	if len(hosts) == 0 {
		return nil, fmt.Errorf("%w: %q names no host", ErrPage, list)
	}
	return hosts, nil
}

// For copies the block for another host of the same kind: k4 does what k1 did. For returns nil if the block names no such host.
func (b *Block) For(host string) *Block {
	kind := strings.TrimRight(host, "0123456789")
	if !slices.ContainsFunc(b.Hosts, func(h string) bool { return strings.TrimRight(h, "0123456789") == kind }) {
		return nil
	}
	other := *b
	other.Hosts = []string{host}
	return &other
}

// before returns the blocks of install.md that must run before the block.
func (p *Page) before(b *Block) ([]*Block, error) {
	if b.After == nil {
		return nil, nil
	}
	install, err := ReadPage(filepath.Join(p.dir, "../by-hand/install.md"))
	if err != nil {
		return nil, err
	}
	var list []*Block
	for _, heading := range b.After {
		if slices.ContainsFunc(install.Blocks, func(b *Block) bool { return b.Section == heading+p.Variant }) {
			heading += p.Variant
		}
		blocks, err := install.Section(heading)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", b, err)
		}
		for _, one := range blocks {
			for _, host := range b.AfterOn {
				if own := one.For(host); own != nil {
					list = append(list, own)
				}
			}
		}
	}
	return list, nil
}

// Section returns the blocks below a heading, in their order.
func (p *Page) Section(heading string) ([]*Block, error) {
	var found []*Block
	for _, b := range p.Blocks {
		if b.Section == heading {
			found = append(found, b)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%s: %w: there are no commands below the heading %q", p.Name, ErrPage, heading)
	}
	return found, nil
}

// Untyped returns the blocks that were not run.
func (p *Page) Untyped() []*Block {
	return slices.DeleteFunc(slices.Clone(p.Blocks), func(b *Block) bool { return b.Typed })
}
