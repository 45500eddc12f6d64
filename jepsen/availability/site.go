package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault/disk"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/suites/hosts"
)

// site is the lab with both sides.
type site struct {
	options
	layout       layout
	lab          *hosts.Lab
	network      *network
	disks        map[string]*disk.Ext4
	fleet, plain *side      // a life and an idle fleet have no plain server
	powering     sync.Mutex // held while hosts boot
}

// side is the fleet or the plain server, with its application.
type side struct {
	*site
	zero    bool // it is the fleet
	hosts   []string
	servers []string // the hosts with a database server, which come first
	port    string   // for the application
	app     *application
	token   atomic.Pointer[string] // the last one that a command has printed
}

// withSite installs both sides, calls play, and removes everything.
func withSite(ctx context.Context, o options, l layout, deb string, play func(*site) error) (err error) {
	undo := func(step func() error) { err = errors.Join(err, step()) }
	image, err := filepath.Abs(filepath.Join(o.bin, l.image()))
	if err != nil {
		return err
	}
	place, err := fleet.TakePlace(ctx, o.share())
	if err != nil {
		return err
	}
	defer undo(place.Release)
	f, err := fleet.New(fleet.Options{})
	if err != nil {
		return err
	}
	defer undo(f.Close)
	s := newSite(o, l)
	newLab, delay := hosts.NewShapedLab, roundTrip/2
	if s.onBridge() {
		newLab, delay = hosts.NewLab, 0
	}
	if s.lab, err = newLab(f, image, deb); err != nil {
		return err
	}
	defer undo(s.close)
	s.network = &network{lab: s.lab, delay: delay, faults: map[*strike]linkFault{}}
	for _, d := range s.sides() {
		for _, host := range d.hosts {
			volume, err := disk.NewExt4(ctx, disk.Config{Dir: s.lab.Dir(host), Image: filepath.Join(f.Dir(), host+".ext4"), SizeMiB: s.diskMiB()})
			if err != nil {
				return err
			}
			s.disks[host] = volume
		}
	}
	if err := each(s.sides(), func(d *side) error { return d.install(ctx) }); err != nil {
		return fmt.Errorf("install: %w", err)
	}
	if err := s.network.set(nil, nil); err != nil {
		return err
	}
	for _, d := range s.sides() {
		if d.app, err = d.startApplication(ctx); err != nil {
			return err
		}
	}
	log.Print("the installation is done")
	return play(s)
}

// onBridge reports whether the hosts need the kernel's bridge. Only that lets an address move and costs no processor time, but it
// delays no packet.
func (s *site) onBridge() bool { return s.layout.is("address") || s.span > 0 }

// share is the part of the machine that a run takes. A life keeps about one core busy, and compares no times.
func (o options) share() fleet.Cost {
	if o.life {
		return fleet.Core
	}
	return fleet.Machine
}

func newSite(o options, l layout) *site {
	s := &site{options: o, layout: l, disks: map[string]*disk.Ext4{}}
	three := []string{"db1", "db2", "db3"}
	s.fleet = &side{site: s, zero: true, hosts: three, servers: three, port: "6033"}
	if !l.is("three") {
		s.fleet.servers = three[:2]
	}
	if !o.life && o.span == 0 {
		s.plain = &side{site: s, hosts: []string{spareHost}, servers: []string{spareHost}, port: "3306"}
	}
	return s
}

// journalLines bounds what is kept of each host's journal.
const journalLines = 20_000

// close keeps the journals beside the report.
func (s *site) close() (err error) {
	for _, d := range s.sides() {
		if d.app != nil {
			err = errors.Join(err, d.app.close())
		}
	}
	journals := strings.TrimSuffix(s.report, ".json") + "-" + s.flavor
	if s.release != "" {
		journals += "-" + s.release
	}
	for _, volume := range s.disks { // a process that waits for a frozen disk cannot be killed
		err = errors.Join(err, volume.Heal())
	}
	err = errors.Join(err, s.lab.Close(), os.WriteFile(journals+".log", []byte(s.lab.Logs(journalLines)), 0o644))
	for _, volume := range s.disks {
		err = errors.Join(err, volume.Close())
	}
	return err
}

func (s *site) sides() []*side {
	return slices.DeleteFunc([]*side{s.plain, s.fleet}, func(d *side) bool { return d == nil })
}

// do runs a script on a host.
func (s *site) do(ctx context.Context, host, script string) error {
	_, err := s.lab.Run(ctx, host, script)
	return err
}

// sqlScript runs statements as the server's root. The client and the server's unit are named after the flavour.
func (s *site) sqlScript(statements string) string {
	return s.flavor + " -N <<'END_OF_SQL'\n" + statements + "\nEND_OF_SQL\n"
}

// hostAt returns the host of a HOST:PORT, or nothing if the lab has no such host.
func (d *side) hostAt(address string) string {
	for _, host := range d.lab.Hosts() {
		if strings.HasPrefix(address, d.lab.Addr(host)+":") {
			return host
		}
	}
	return ""
}

// each calls do for all items concurrently.
func each[T any](items []T, do func(T) error) error {
	errs := make([]error, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { errs[i] = do(item) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
