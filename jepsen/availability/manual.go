package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/suites/hosts"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var printedToken = regexp.MustCompile(`zero-join-\S+`)

// section returns the blocks below a heading of the manual.
func section(page, heading string) ([]*hosts.Block, error) {
	p, err := hosts.ReadPage("docs/" + page)
	if err != nil {
		return nil, err
	}
	return p.Section(heading)
}

// spell gives a script of the manual the flavour's names, and the token that was printed last.
func (d *side) spell(script string) string {
	if d.flavor == testkit.FlavorMySQL {
		script = strings.NewReplacer("mariadb-server mariadb-backup", "mysql-server", "mariadb", "mysql").Replace(script)
	}
	if token := d.token.Load(); token != nil {
		script = strings.ReplaceAll(script, "TOKEN", *token)
	}
	return script
}

// types runs a script of the manual on a host.
func (d *side) types(ctx context.Context, host, script string) error {
	printed, err := d.lab.Run(ctx, host, d.spell(script))
	if token := printedToken.FindString(printed); token != "" {
		d.token.Store(&token)
	}
	return err
}

// follow types sections of a page.
func (d *side) follow(ctx context.Context, page string, headings ...string) error {
	for _, heading := range headings {
		blocks, err := section(page, heading)
		if err != nil {
			return err
		}
		for _, b := range blocks {
			if err := d.typeBlock(ctx, b); err != nil {
				return err
			}
		}
	}
	return nil
}

// typeBlock leaves out a host that has no database server here.
func (d *side) typeBlock(ctx context.Context, b *hosts.Block) error {
	on := slices.DeleteFunc(slices.Clone(b.Hosts), func(host string) bool { return !slices.Contains(d.servers, host) })
	atOnce := len(d.servers)
	if b.InTurn {
		atOnce = 1
	}
	for some := range slices.Chunk(on, atOnce) {
		if err := each(some, func(host string) error { return d.types(ctx, host, b.Script) }); err != nil {
			return fmt.Errorf("%s: %w", b, err)
		}
	}
	return nil
}

// inOrder runs functions until one fails.
func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// typing is types for inOrder.
func (d *side) typing(host, script string) func(context.Context) error {
	return func(ctx context.Context) error { return d.types(ctx, host, script) }
}

// following is follow for inOrder.
func (d *side) following(page string, headings ...string) func(context.Context) error {
	return func(ctx context.Context) error { return d.follow(ctx, page, headings...) }
}
