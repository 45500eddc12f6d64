package hosts

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

var onlyEvents = flag.String("events", "", "after the installation, play only these scenes of TestOnCall, such as locks,disks")

// TestOnCall plays the first half of what a DBA meets on call, on one fleet of setup. With -events it plays any scenes.
func TestOnCall(t *testing.T) {
	fleet.Lengthy(t)
	playOnCall(t, false, onCallScenes[:firstHalf])
}

func TestOnCallSecondHalf(t *testing.T) {
	onlyLong(t)
	playOnCall(t, false, onCallScenes[firstHalf:])
}

func TestMySQLOnCall(t *testing.T) {
	if !*long && *onlyEvents == "" {
		t.Skip("takes minutes: run with -long")
	}
	playOnCall(t, true, onCallScenes[:firstHalf])
}

func TestMySQLOnCallSecondHalf(t *testing.T) {
	onlyLong(t)
	playOnCall(t, true, onCallScenes[firstHalf:])
}

// firstHalf is a number of scenes. All of them take too long for one row of the ledger.
const firstHalf = 12

type onCallScene struct {
	name string
	play func(*year)
}

// onCallScenes play in this order. Each finds the fleet healthy, with any host as its primary, and leaves it so.
var onCallScenes = []onCallScene{
	{"messages", (*year).messages},
	{"patches", (*year).silentPatches},
	{"outages", (*year).outagesInARow},
	{"encrypted", (*year).encryptedLink},
	{"relay", (*year).relayAdded},
	{"zabbix", (*year).reloadInZabbix},
	{"announced", (*year).announcedWork},
	{"alone", (*year).withoutReplicas},
	{"settings", (*year).groupSettings},
	{"load", (*year).migrationsAndDump},
	{"names", (*year).serversByName},
	{"locks", (*year).lockQueues},
	{"orphans", (*year).lostProxy},
	{"night", (*year).lastNight},
	{"disks", (*year).disks},
	{"pages", (*year).firstPages},
	{"guides", (*year).otherGuides},
	{"local", (*year).localProxy},
	{"passwords", (*year).ownPasswords},
	{"accounts", (*year).existingAccounts},
	{"service", (*year).serviceAddress},
	{"gaps", (*year).addressInGaps},
	{"address", (*year).changedAddress}, // last, because hosts keep their new addresses
}

func playOnCall(t *testing.T, mysql bool, scenes []onCallScene) {
	if *onlyEvents != "" {
		scenes = slices.DeleteFunc(slices.Clone(onCallScenes), func(s onCallScene) bool { return !slices.Contains(strings.Split(*onlyEvents, ","), s.name) })
	}
	y := &year{hosts: []string{"db1", "db2", "db3"}, page: page(t, "start/install.md")}
	y.operator = newSite(t, mysql, y.hosts...)
	y.install()
	y.clients.stop()
	for _, scene := range scenes {
		began := time.Now()
		scene.play(y)
		y.green()
		y.Logf("the scene %s took %.0f s", scene.name, time.Since(began).Seconds())
	}
	y.whole(y.hosts...)
}
