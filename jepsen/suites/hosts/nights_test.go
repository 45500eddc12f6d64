package hosts

import (
	"flag"
	"slices"
	"strings"
	"time"
)

var onlyNight = flag.String("night", "", "after the installation, run only these of the nights, such as table,site")

// A night is an accident, and a page of the manual that leads out of it.
type night struct {
	name string
	run  func(*operator)
}

// nights share one installation, and run in this order. Each finds and leaves a healthy fleet with backups, and an application that writes.
var nights = []night{
	{"table", (*operator).tableNight},
	{"group", (*operator).groupNight},
	{"site", (*operator).siteNight},
}

// nights turns the backups on, and lives through the nights.
func (o *operator) nights() {
	o.drill("backups begin", 0, o.beginBackups)
	for _, n := range nights {
		if *onlyNight != "" && !slices.Contains(strings.Split(*onlyNight, ","), n.name) {
			continue
		}
		began := time.Now()
		n.run(o)
		o.green()
		o.Logf("the night of the %s: %.0f s", n.name, time.Since(began).Seconds())
	}
}

// beginBackups gives the agents the storage, and takes a full backup.
func (o *operator) beginBackups() {
	err := o.lab.Type(o.ctx, []*Block{{Section: "backups begin", Hosts: []string{"db1", "db2", "db3"}, InTurn: true, Script: `
		printf 'backup-storage: %s\nbackup-continuous: true\n' ` + storageMount + ` >> /etc/zero/zeroagent.yaml
		systemctl restart zeroagent`}})
	if err != nil {
		o.Fatal(err)
	}
	o.green()
	o.on("ops", "zeroctl backup create orders")
}

// closeBooks stops the application and checks its writes so far. A night calls it before it gives writes up, and then calls write.
func (o *operator) closeBooks() {
	o.Helper()
	o.whole("db1", "db2", "db3")
	o.apps = nil
}
