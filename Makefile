# zero: build, demo, tests. `make help` lists the targets.
SHELL := /bin/bash
.DEFAULT_GOAL := help

PROGRAMS := zerokeeper zeroproxy zeroagent zeroctl
MODULE   := github.com/zerokeeper/zero
# Empty outside of a git checkout: the programs then call themselves "dev".
VERSION  := $(shell git describe --tags --always --dirty 2>/dev/null)
LDFLAGS  := $(if $(VERSION),-X $(MODULE)/cli/daemon.Version=$(VERSION))
# Flags for `go build`, as in `make build BUILDFLAGS=-race`.
BUILDFLAGS ?=
GOBUILD  := go build $(BUILDFLAGS) -ldflags '$(LDFLAGS)'

# The stages of the two tiers. Each part is a target. In a,b+c the parts a and b run in turn, beside c.
TEST_MAIN := deps-main build lint unit-main e2e-main demo
TEST_MORE := deps-main \
	deps,mysql-server,mysql-test-files,zabbix-programs,clients,lint-more,backup-peers+build,demo-build,control-build,package,compat,released,jepsen-build,suites-build \
	unit-build unit-compiling unit-timed,e2e-more+unit-untimed hosts,upgrade,rebuilds+mirror,relays,backups,security zabbix healthy console mysql-test mysql-unit mysql-fleets demo-control go-install jepsen fuzz-smoke

# The first tier's share of the packages and of the end-to-end tests. Whatever is not named here runs in the second tier.
KEEPER_ROOMS := $(addprefix ./cluster/keeper/internal/,configs fleet freeze health hooks position replicas switching)
AGENT_ROOMS := $(addprefix ./agent/internal/,clients convert failsafe health lease memory replication rolelock shutdown)
UNIT_MAIN := ./agent $(AGENT_ROOMS) ./cluster/keeper $(KEEPER_ROOMS) ./proxy ./agent/guard ./fsm ./proxy/gate ./transport/lease
E2E_MAIN  := ^Test(Fleet|Failover)$$
# The house rules and the list of exported names. They only read the tree.
RULES     := ./jepsen ./jepsen/compat
# The packages with a target of their own.
SUITES    := $(addprefix ./jepsen/suites/,e2e upgrade security hosts mirror zabbix rebuilds relays backups healthy console)
# The packages whose tests call the compiler. They run alone.
COMPILING := ./cli/ctl ./jepsen/fault/clock
# The packages whose tests only compute, or use a simulated clock. They run on the cores that other tests leave idle.
UNTIMED   := ./fsm/codec ./cli/daemon/settings ./cluster/boltpages $(addprefix ./jepsen/,model model/zeromodel sim bench/keeperbench bench/mysqlbench) \
	$(addprefix ./agent/backup/,binlog history) $(addprefix ./proxy/mysql/,packet sqltext) $(addprefix ./transport/,api fit gtid literal tunnel zabbix)
TIMED      = $(filter-out $(UNIT_MAIN) $(RULES) $(SUITES) $(COMPILING) $(UNTIMED),$(patsubst $(MODULE)/%,./%,$(shell go list ./...)))

# The tests whose names begin with TestMySQL run in a part of their own, because a MySQL's start would starve the others.
ON_MYSQL  := ^TestMySQL
NO_MYSQL  := -skip '$(ON_MYSQL)'
MYSQL      = $(sort $(patsubst %/,./%,$(dir $(shell grep -rl --include='*_test.go' '^func TestMySQL' agent cli cluster jepsen proxy))))

# Fills Go's build cache, so that go test compiles no package while it runs another's tests.
RACE_BUILD := GOGC=400 GOMEMLIMIT=2GiB go list -race -test -export -f '{{"" -}}'
# By default, the race detector sleeps for a second at the end of each package.
RACE_TEST  := ZERO_BIN=$(CURDIR)/bin GORACE="atexit_sleep_ms=50 $$GORACE" go test -race -vet=off -shuffle=on -timeout 10m
E2E_TEST   := ZERO_BIN=$(CURDIR)/bin go test -count=1 -shuffle=on -parallel 3 -timeout 20m

ONCE     ?=
FLAVOR   ?=
PARTS    ?=
FUZZTIME ?= 30s
DURATION ?= 1h
BENCH    ?= .
COUNT    ?= 6
ONLY     ?=
SEED     ?= 0
RUNS     ?= 1
FULL     ?=
ALONE    ?=
LONG     ?=
POINT    ?= 5s
ROUNDS   ?= 5
WITH     ?=
LOGSTORE ?=
SEEDS    ?=
ENTRIES  ?=
DEATH    ?= process
TURNS    ?= 1
PICTURES ?=

.PHONY: help build package go-install compat demo demo-build demo-control control-build suites-build test test-more unit unit-main unit-more unit-build unit-compiling unit-timed unit-untimed e2e e2e-main e2e-more upgrade security hosts console relays rebuilds healthy healthy-control backups backup-peers zabbix zabbix-programs mirror mirror-settings applications application-programs clients mysql mysql-unit mysql-fleets mysql-endings mysql-server mysql-test mysql-test-files bench bench-keeper bench-monitor bench-mysql bench-relay peers jepsen jepsen-build released model verify lint lint-more tools deps deps-main deps-demo fmt soak fuzz fuzz-smoke clean
.NOTPARALLEL:

# These targets only compile. Go's tools are faster when they collect less garbage.
COMPILERS := build demo-build control-build suites-build package lint lint-more compat released jepsen-build backup-peers
$(COMPILERS): export GOGC = 400
$(COMPILERS): export GOMEMLIMIT = 2GiB

help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9-]+):.*## /\1\t/' | sort | expand -t 15

build: ## bin/zerokeeper, bin/zeroproxy, bin/zeroagent, bin/zeroctl
	@mkdir -p bin
	$(GOBUILD) -o bin/ $(PROGRAMS:%=./cli/%)

package: ## bin/zero_VERSION_ARCH.deb: programs, systemd units, completion and examples
	@mkdir -p bin/package/bin
	go build $(BUILDFLAGS) -ldflags '-s $(LDFLAGS)' -o bin/package/bin/ $(PROGRAMS:%=./cli/%)
	.ci/package.sh $(VERSION)

go-install: ## `go install` of the last commit from a git URL, then a planned switch with those programs
	.ci/go-install.sh

demo-build:
	go build -o bin/zerodemo ./jepsen/demo

demo: deps-demo build demo-build $(if $(filter mysql,$(FLAVOR)),mysql-server) ## the main job on one machine; ONCE=1 ends after the report, FLAVOR=mysql runs it on MySQL
	bin/zerodemo -bin bin -flavor '$(FLAVOR)' -report demo-report.json $(if $(filter-out 0 false no,$(ONCE)),-once)

control-build: build
	@mkdir -p bin/control
	@for p in $(PROGRAMS); do ln -sf ../$$p bin/control/$$p || exit 1; done
	@rm -f bin/control/zeroproxy
	$(GOBUILD) -tags nohold,noreadwait -o bin/control/ ./cli/zeroproxy

demo-control: deps-main demo-build control-build ## the demo with a proxy that holds nothing: ok only if clients saw errors
	.ci/demo-control.sh

# Fills Go's build cache, so that no suite compiles while another runs.
suites-build:
	go list -test -export -f '{{"" -}}' $(SUITES)
	go build -o /dev/null ./jepsen/suites/mirror/clients/gosql

test: ## the first tier: lint and the main job, with the seconds of each part; PARTS="unit e2e" picks
	@.ci/test.sh $(or $(PARTS),$(TEST_MAIN))

test-more: ## the second tier: every other test, with the seconds of each part; PARTS picks
	@.ci/test.sh $(or $(PARTS),$(TEST_MORE))

unit: unit-main unit-more ## the tests of all packages, with the race detector

unit-main: build ## the house rules, and the packages that decide and guard a switch
	go test -count=1 -vet=off -shuffle=on $(RULES)
	$(RACE_BUILD) $(UNIT_MAIN)
	$(RACE_TEST) $(NO_MYSQL) -parallel 4 $(UNIT_MAIN)

unit-more: unit-compiling unit-timed unit-untimed ## the other packages

# Fills Go's build cache for the three parts below.
unit-build:
	$(RACE_BUILD) $(TIMED) $(UNTIMED) $(COMPILING)
	go list -test -export -tags faultpoint -f '{{"" -}}' ./transport/faultpoint
	go list -test -export -f '{{"" -}}' ./cluster ./jepsen/sim

unit-compiling: build unit-build
	$(RACE_TEST) $(NO_MYSQL) -p 1 $(COMPILING)

# Each of these parts ends with the tests that skip themselves under the race detector.
unit-timed: build unit-build
	$(RACE_TEST) $(NO_MYSQL) $(TIMED)
	go test -count=1 -vet=off -tags faultpoint ./transport/faultpoint
	go test -count=1 -vet=off -run '^TestAddressesChange$$' ./cluster

unit-untimed: unit-build
	chrt --idle 0 env $(RACE_TEST) -p 1 $(UNTIMED)
	chrt --idle 0 go test -count=1 -vet=off -run '^Test(Parted|Controls)$$' ./jepsen/sim

e2e: e2e-main e2e-more ## the end-to-end tests, with real processes

e2e-main: build ## planned switches and failovers of a whole fleet
	$(E2E_TEST) -run '$(E2E_MAIN)' ./jepsen/suites/e2e

e2e-more: build control-build ## the other end-to-end tests
	$(E2E_TEST) -skip '$(E2E_MAIN)|$(ON_MYSQL)' ./jepsen/suites/e2e

upgrade: build released ## today's programs open what released programs stored
	ZERO_BIN=$(CURDIR)/bin go test -count=1 -timeout 15m $(NO_MYSQL) ./jepsen/suites/upgrade

security: build ## a closed fleet shows nothing on the wire, and refuses bad certificates, tokens and keepers
	ZERO_BIN=$(CURDIR)/bin go test -count=1 -shuffle=on -parallel 3 -timeout 15m ./jepsen/suites/security

hosts: package ## install the package and run the commands of the manual on separate hosts; LONG=1 adds the long drills
	ZERO_BIN=$(CURDIR)/bin go test -count=1 -v -timeout 30m $(NO_MYSQL) ./jepsen/suites/hosts $(if $(filter-out 0 false no,$(LONG)),-long)

console: build ## the console in Chromium, against a real fleet; LONG=1 checks the stated times, PICTURES=1 takes the manual's screenshots
	ZERO_BIN=$(CURDIR)/bin go test -count=1 -timeout 15m ./jepsen/suites/console $(if $(filter-out 0 false no,$(LONG)),-v -long) $(if $(filter-out 0 false no,$(PICTURES)),-pictures $(CURDIR)/docs/images)

relays: build ## services and tunnels on separate hosts, with real tools and faults; LONG=1 checks sizes and times, ONLY=Drain picks
	ZERO_BIN=$(CURDIR)/bin go test -count=1 -shuffle=on -parallel 6 -timeout 30m -run '$(ONLY)' ./jepsen/suites/relays $(if $(filter-out 0 false no,$(LONG)),-v -long)

rebuilds: build ## clones on separate hosts, with faults; LONG=1 adds the kill matrix and the figures, ONLY picks
	ZERO_BIN=$(CURDIR)/bin go test -count=1 -shuffle=on -parallel 6 -timeout 30m -run '$(ONLY)' $(NO_MYSQL) ./jepsen/suites/rebuilds $(if $(filter-out 0 false no,$(LONG)),-v -long)

healthy: build ## if status exits with 0, a failover works; SEEDS=1,5-9 or ENTRIES=brake,stop-slave picks, ONLY=. runs each entry alone, TURNS=6 lets them share fleets
	ZERO_BIN=$(CURDIR)/bin go test -count=1 -parallel 3 -timeout 1h ./jepsen/suites/healthy -seeds '$(SEEDS)' -entries '$(ENTRIES)' -each '$(ONLY)' -death $(DEATH) -turns $(TURNS)

healthy-control: released ## that test with the programs of e8d12b4: ok only if status exits with 0 and rows are lost
	ZERO_BIN=$(CURDIR)/bin/released/e8d12b4 go test -count=1 ./jepsen/suites/healthy -entries stranger-acknowledges | grep 'status exited with 0, but .*Lost:.[0-9]'

backups: build backup-peers released ## backups, purges and restores against a real S3 server; LONG=1 adds the kill matrix and the figures, ONLY picks
	ZERO_BIN=$(CURDIR)/bin ZERO_PEERS=$(CURDIR)/bin/peers go test -count=1 -shuffle=on -parallel 8 -timeout 30m -run '$(ONLY)' $(NO_MYSQL) ./jepsen/suites/backups $(if $(filter-out 0 false no,$(LONG)),-v -long)

backup-peers: ## bin/peers: the S3 server versitygw and grpc-health-probe
	@# The server's cloud and vault clients never run here, and compile faster without optimisation.
	cd jepsen/peers/s3 && go build $(foreach m,hashicorp aws/aws-sdk-go-v2/service segmentio Azure AzureAD,'-gcflags=github.com/$(m)/...=-N -l') -o $(CURDIR)/bin/peers/ tool
	cd jepsen/peers/probe && go build -o $(CURDIR)/bin/peers/ tool

zabbix: build zabbix-programs ## the monitoring exchange against real Zabbix programs; LONG=1 adds random faults and floods, ONLY picks
	ZERO_BIN=$(CURDIR)/bin go test -count=1 -shuffle=on -parallel 16 -timeout 30m -run '$(ONLY)' ./jepsen/suites/zabbix $(if $(filter-out 0 false no,$(LONG)),-v -long)

zabbix-programs: ## bin/zabbix and bin/zabbix7: Debian's Zabbix proxy, agents, server and frontend, unpacked
	.ci/zabbix.sh

mirror: build clients suites-build ## real clients, directly and through a proxy, with equal answers; FULL=1 plays with all that there are
	ZERO_BIN=$(CURDIR)/bin ZERO_MIRROR=$(if $(filter-out 0 false no,$(FULL)),all) go test -count=1 -timeout 15m $(NO_MYSQL) ./jepsen/suites/mirror

mirror-settings: build clients ## the mirror under the drawn server settings of RUNS random seeds; SEED=7 repeats one
	ZERO_BIN=$(CURDIR)/bin ZERO_MIRROR=$(if $(filter-out 0 false no,$(FULL)),all) go test -v -count=1 -timeout 2h -run '^TestDrawnSettings$$' ./jepsen/suites/mirror -seed $(SEED) -draw $(RUNS)

mysql-test: mysql-test-files ## MariaDB's own tests, directly and through pool and split; LONG=1 plays all files, of which ONLY picks
	go test -count=1 -vet=off -timeout 3h -run '^TestMariaDBSuite/$(ONLY)' ./proxy/mysql -suite $(CURDIR)/bin/mysql-test $(if $(filter-out 0 false no,$(LONG)),-v -long)

mysql-test-files: ## bin/mysql-test: Debian's mysql-test and its server, unpacked
	.ci/mysql-test.sh

applications: build application-programs ## MediaWiki and ActiveRecord's migrations through 20 planned switches
	ZERO_BIN=$(CURDIR)/bin go test -v -count=1 -timeout 15m -run '^TestApplications$$' ./jepsen/suites/mirror -long

application-programs: ## bin/mediawiki: Debian's MediaWiki, unpacked; installs Debian's ActiveRecord
	.ci/applications.sh

clients: ## bin/clients: connectors that Debian 12 has no package of; FULL=1 for those that only make soak needs
	.ci/clients.sh $(if $(filter-out 0 false no,$(FULL)),all)

mysql: mysql-unit mysql-fleets mysql-endings ## the tests on MySQL

mysql-unit: mysql-server build ## the contract suite, and the packages' tests on MySQL servers
	$(RACE_TEST) -count=1 -run '$(ON_MYSQL)' $(filter-out $(SUITES),$(MYSQL))

mysql-fleets: mysql-server build package released backup-peers clients ## switches, failovers, clones and restores on MySQL
	ZERO_BIN=$(CURDIR)/bin ZERO_PEERS=$(CURDIR)/bin/peers go test -count=1 -timeout 30m -run '$(ON_MYSQL)' $(filter $(SUITES),$(MYSQL))

mysql-endings: mysql-server jepsen-build ## a MySQL primary is killed and shut down under load; FULL=1: 100 kills and 20 shutdowns
	bin/zerojepsen -bin bin -only G19 -seed $(SEED) $(if $(filter-out 0 false no,$(FULL)),-full)

mysql-server: ## bin/mysql: a MySQL server, unless ZERO_MYSQL_DIR names one; prints its version
	.ci/servers.sh

released: ## bin/released: the programs of each release, built from git history
	go build -o bin/zerojepsen ./jepsen/zerojepsen
	bin/zerojepsen -build-released -bin bin

jepsen-build: build released
	bin/zerojepsen -build -bin bin

jepsen: deps jepsen-build ## break a quorum in every way; ONLY=G2 picks, SEED=7 repeats, RUNS=20 runs each so often, FULL=1 ONLY=G8 the whole matrix, LOGSTORE=wal all with that log store, ALONE=1 one at a time
	bin/zerojepsen -bin bin -only '$(ONLY)' -seed $(SEED) -count $(RUNS) $(if $(filter-out 0 false no,$(FULL)),-full) $(if $(filter-out 0 false no,$(ALONE)),-alone) -log-store '$(LOGSTORE)' -report jepsen-report.json

compat: ## another module compiles a use of every exported name of each release
	.ci/compat.sh

model: ## search the model of the datasource switch: every scope must hold, every rule's removal be caught
	go run ./jepsen/model/zeromodel -all -trace=false

verify: lint lint-more ## gofmt, vet, staticcheck, module files, shell syntax

lint: tools ## those checks for the ordinary build and the main module
	@.ci/lint.sh

lint-more: ## those checks for the builds with tags and the other modules
	@.ci/lint.sh more

tools: ## bin/tools: staticcheck and benchstat, at the versions of jepsen/tools/go.mod
	@mkdir -p bin/tools
	@cd jepsen/tools && go build -o $(CURDIR)/bin/tools/ honnef.co/go/tools/cmd/staticcheck golang.org/x/perf/cmd/benchstat

bench: tools ## benchmarks of all packages; BENCH=regexp, COUNT=6; against bin/bench.old if it is there
	go test -run '^$$' -bench '$(BENCH)' -benchmem -count $(COUNT) ./... | tee bin/bench.new
	bin/tools/benchstat $$([ ! -e bin/bench.old ] || echo bin/bench.old) bin/bench.new

peers: ## bin/peers: what zero is measured beside, at the versions of jepsen/peers/go.mod
	@mkdir -p bin/peers
	cd jepsen/peers && go build -o $(CURDIR)/bin/peers/etcd go.etcd.io/etcd/server/v3 && go build -o $(CURDIR)/bin/peers/ ./etcdload

bench-keeper: build peers ## three keepers beside three members of etcd; LOGSTORE=wal picks their log's store, POINT=5s is the time of each load; bench-keeper.json, or bench-keeper-wal.json
	go build -o bin/zerokeeperbench ./jepsen/bench/keeperbench
	bin/zerokeeperbench -bin bin -peers bin/peers -store '$(LOGSTORE)' -duration $(POINT) -report bench-keeper$(if $(LOGSTORE),-$(LOGSTORE)).json

bench-mysql: build ## sysbench directly, through HAProxy, MySQL Router and zeroproxy in turn, then with the pool and the read split; ROUNDS=5, POINT=2s, ONLY=point_select_16 or ONLY=split picks, WITH=FILE is another build of zeroproxy; bench-mysql.json
	@.ci/deps.sh haproxy:haproxy
	@.ci/debian-unpack.sh $(CURDIR)/bin/router sid mysql-router
	go build -o bin/zeromysqlbench ./jepsen/bench/mysqlbench
	bin/zeromysqlbench -bin bin -router bin/router -rounds $(ROUNDS) -duration $(if $(filter file,$(origin POINT)),2s,$(POINT)) -only '$(ONLY)' -with '$(WITH)' -report bench-mysql.json

bench-relay: build ## services beside HAProxy, and tunnels beside frp; ROUNDS=5, POINT=1s, ONLY picks; bench-relay.json
	@.ci/deps.sh haproxy:haproxy
	cd jepsen/peers/frp && go build -o $(CURDIR)/bin/peers/ tool
	go build -o bin/zerorelaybench ./jepsen/bench/relaybench
	bin/zerorelaybench -bin bin -peers bin/peers -rounds $(ROUNDS) -duration $(if $(filter file,$(origin POINT)),1s,$(POINT)) -only '$(ONLY)' -report bench-relay.json

bench-monitor: deps build ## monitored values on three keepers: rate, latency, restart and memory; ROUNDS=5, ONLY picks; bench-monitor.json
	go build -o bin/zeromonitorbench ./jepsen/bench/monitorbench
	bin/zeromonitorbench -bin bin -rounds $(ROUNDS) -only '$(ONLY)' -report bench-monitor.json

deps: ## install the Debian packages that the tests need; check Go
	@.ci/deps.sh --more

deps-main: ## install only what the first tier needs
	@.ci/deps.sh

deps-demo: ## install only what the demo needs: MariaDB
	@.ci/deps.sh --demo
	@echo "demo: compiling; the first time takes some minutes"

fmt: ## format the sources
	gofmt -w agent cli cluster fsm jepsen proxy transport

soak: deps mysql-server mysql-test-files package healthy-control control-build demo-build jepsen-build backup-peers zabbix-programs application-programs ## everything again and again for DURATION (1h), until something fails
	.ci/deps.sh --soak
	.ci/clients.sh all
	.ci/soak.sh $(DURATION)

fuzz: ## every fuzz target for FUZZTIME (30s); FUZZ=regexp picks
	.ci/fuzz.sh $(FUZZTIME)

fuzz-smoke: ## every fuzz target for a moment, 30 s in all without compilation
	.ci/fuzz.sh --budget 30

clean: ## remove what was built
	rm -rf bin bench-keeper*.json bench-monitor.json bench-mysql.json bench-relay.json demo-report.json jepsen-report.json jepsen-runs
