# zero: build, demo, tests. `make help` lists the targets.
SHELL := /bin/bash
.DEFAULT_GOAL := help

PROGRAMS := zerokeeper zeroproxy zeroagent zeroctl
MODULE   := github.com/zerokeeper/zero
VERSION  := $(shell .ci/version.sh)
LDFLAGS  := -X $(MODULE)/cli/daemon.Version=$(VERSION)
# Flags for `go build`, as in `make build BUILDFLAGS=-race`.
BUILDFLAGS ?=
# With -trimpath, a checkout in another folder reuses Go's build cache.
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath
GOBUILD  := go build $(BUILDFLAGS) -ldflags '$(LDFLAGS)'

# The stages of the checks and of the two tiers. Each part is a target. In a,b+c the parts a and b run in turn, beside c.
CHECKS    := deps-main deps,lint-more+build,lint compat,ledger-current+rules generated
TEST_MAIN := deps-main build unit-main e2e-main demo
TEST_MORE := deps-main \
	deps,host-image,mysql-server,mysql-test-files,zabbix-programs,helm,clients,gotestsum,backup-peers,unit-build+build,control-build,package,released,released-packages,jepsen-build,suites-build \
	unit-more unit-norace e2e-more+suites hosts life-short mysql-unit+mysql-test mysql-fleets jepsen fuzz-smoke

# Each folder of jepsen/suites is a target.
SUITE_DIRS := $(wildcard ./jepsen/suites/*)
SUITES     := $(notdir $(SUITE_DIRS))
RULES      := ./jepsen ./jepsen/compat
# The first tier's share: the state machine, the proxy's hold of writes, and two end-to-end tests.
UNIT_MAIN := ./fsm ./proxy/gate
E2E_MAIN  := ^Test(Fleet|Failover)$$
# $(call packages,REGEXP) finds the packages whose tests have such a line.
packages   = $(sort $(patsubst %/,./%,$(dir $(shell grep -rl --include='*_test.go' '$(1)' agent cli cluster fsm jepsen proxy transport))))
GENERATED  = $(filter-out $(RULES) $(UNIT_MAIN),$(call packages,^var update = flag))
# The keeper's tests take longest, and use one core, so they begin first.
UNIT_LONG := ./cluster/keeper
UNIT_MORE  = $(UNIT_LONG) $(filter-out $(UNIT_LONG) $(RULES) $(GENERATED) $(UNIT_MAIN) $(SUITE_DIRS),$(patsubst $(MODULE)/%,./%,$(shell go list ./...)))

# The tests whose names begin with TestMySQL run in a part of their own, because a MySQL's start would starve the others.
ON_MYSQL  := ^TestMySQL
NO_MYSQL  := -skip '$(ON_MYSQL)'
MYSQL      = $(call packages,^func TestMySQL)

# Fills Go's build cache, so that go test compiles no package while it runs another's tests.
RACE_BUILD := GOGC=400 GOMEMLIMIT=2GiB go list -race -test -export -f '{{"" -}}'
# $(call on,VALUE) is empty if a switch such as LONG is off.
on = $(filter-out 0 false no,$(1))
# gotestsum runs go test, and records each test's result and seconds in a new file of bin/results.
# The order of the tests follows the seed. With SHORT=1, as in the two tiers, matrices are left to the ledger.
GO_TEST = ZERO_MIRROR=$(if $(call on,$(FULL)),all) ZERO_BIN=$(CURDIR)/bin ZERO_PEERS=$(CURDIR)/bin/peers bin/tools/gotestsum --jsonfile bin/results/$@.$$$$.json \
	--format $(if $(call on,$(LONG))$(TEST),standard-verbose,pkgname) --format-icons text --format-hide-empty-pkg --hide-summary skipped -- \
	-count=1 -vet=off -shuffle=$(subst random,on,$(or $(ZERO_SEED),1)) $(if $(call on,$(SHORT)),-short)
# By default, the race detector sleeps for a second at the end of each package. The linker gives way to the tests that already run.
RACE_TEST  = GORACE="atexit_sleep_ms=50 $$GORACE" $(GO_TEST) -race -toolexec nice -timeout 30m
# All of a suite's tests may begin at once, because each fleet waits for its place in the machine's budget.
SUITE_TEST = $(GO_TEST) -parallel 64 -timeout $(if $(call on,$(SHORT)),45m,3h)
LIFE       = bin/zeroavailability -life -tables 100 -binlog 64 -patience 90s -report bin/life.json
# TEST picks a test by its whole name, on either flavour. It overrides an earlier -run.
PICK_TEST  = $(if $(TEST),-test.run '^$(TEST)$$')

TEST     ?=
FOR      ?= 30m
ROWS     ?=
ONCE     ?=
FLAVOR   ?=
PARTS    ?=
FUZZTIME ?= 30s
BENCH    ?= .
COUNT    ?= 6
ONLY     ?=
SEED     ?= 0
RUNS     ?= 1
PACKAGES ?=
FULL     ?=
ALONE    ?=
LONG     ?=
SHORT    ?=
ARGS     ?=
POINT    ?= 5s
ROUNDS   ?= 5
KILLS    ?= 100
WITH     ?=
LOGSTORE ?=
SEEDS    ?=
ENTRIES  ?=
DEATH    ?= process
TURNS    ?= 1
PICTURES ?=
LAB      ?=
RELEASE  ?=
SITE     ?=
PART     ?=
DEBIAN   ?= 12
export ZERO_DEBIAN := $(DEBIAN)

.PHONY: $(SUITES) $(shell sed -nE 's/^([a-z0-9-]+):.*/\1/p' Makefile)
.NOTPARALLEL:

# These targets only compile. Go's tools are faster when they collect less garbage.
COMPILERS := build demo-build control-build bank-controls suites-build package image-context dist tools gotestsum lint lint-more cross compat released released-packages old-programs old-packages jepsen-build backup-peers
$(COMPILERS): export GOGC = 400
$(COMPILERS): export GOMEMLIMIT = 2GiB

# The ten targets that a newcomer needs, in that order.
FIRST := demo build test test-more check unit e2e jepsen package due
describe = sed -nE "s/^($(1)):.*\#\# /  \1\t/p" Makefile | expand -t 24

help: ## the ten targets that matter first
	@for target in $(FIRST); do $(call describe,$$target); done
	@echo 'make help-all lists every target.'

help-all: ## every target
	@$(call describe,[a-z0-9-]+) | sort
	@echo 'Each suite ($(SUITES)) takes ONLY=regexp or TEST=name, SHORT=1 and ARGS.'

build: ## bin/zerokeeper, bin/zeroproxy, bin/zeroagent, bin/zeroctl
	@mkdir -p bin
	$(GOBUILD) -o bin/ $(PROGRAMS:%=./cli/%)

package: ## bin/zero_VERSION_ARCH.deb: programs, systemd units, completion and examples
	@mkdir -p bin/package/bin
	go build $(BUILDFLAGS) -ldflags '-s $(LDFLAGS)' -o bin/package/bin/ $(PROGRAMS:%=./cli/%)
	.ci/package.sh $(VERSION)

# $(call static,ARCH) builds programs that need no C library.
static = CGO_ENABLED=0 GOOS=linux GOARCH=$(1) go build $(BUILDFLAGS) -ldflags '-s $(LDFLAGS)' -o bin/static/$(1)/ $(PROGRAMS:%=./cli/%)
ARCH       = $(shell go env GOARCH)
BASE       = scratch
IMAGE      = zero:$(firstword $(subst -, ,$(subst +, ,$(VERSION))))
IMAGE_FILE = bin/zero-image.tar

image-context: ## bin/static: what docker or podman needs to build cli/deploy/Containerfile; ARCH=arm64
	$(call static,$(ARCH))
	.ci/image-context.sh $(VERSION)

image: image-context ## bin/zero-image.tar: the container image; ARCH, BASE, IMAGE, IMAGE_FILE and CA_BUNDLE change it
	.ci/image.sh $(VERSION) '$(ARCH)' '$(BASE)' '$(IMAGE)' '$(IMAGE_FILE)'

dist: helm ## bin/dist: archives, .deb and .rpm for amd64 and arm64, the chart, and SHA256SUMS
	$(call static,amd64)
	$(call static,arm64)
	.ci/dist.sh $(VERSION) amd64 arm64

dist-check: dist image host-image ## compares those files, installs, upgrades and removes the packages, and runs the programs and the image; needs root
	.ci/dist-check.sh $(VERSION) '$(IMAGE_FILE)'

lintian: package ## Debian's checker finds no error in the package
	@.ci/deps.sh lintian:lintian
	lintian --fail-on error bin/zero_*.deb

go-install: ## `go install` of the last commit from a git URL, then a planned switch with those programs
	.ci/go-install.sh

demo-build:
	go build -o bin/zerodemo ./jepsen/demo

demo: deps-demo build demo-build $(if $(filter mysql,$(FLAVOR)),mysql-server) ## the main job on one machine; ONCE=1 ends after the report, FLAVOR=mysql runs it on MySQL
	bin/zerodemo -bin bin -flavor '$(FLAVOR)' -report demo-report.json $(if $(call on,$(ONCE)),-once)

kills: deps-demo build demo-build $(if $(filter mysql,$(FLAVOR)),mysql-server) ## KILLS (100) kills of the primary under the demo's load, and the clients' errors by reason; FLAVOR=mysql; bin/kills.json
	bin/zerodemo -bin bin -flavor '$(FLAVOR)' -kills $(KILLS) -report bin/kills.json

control-build: build
	@mkdir -p bin/control
	@for p in $(PROGRAMS); do ln -sf ../$$p bin/control/$$p || exit 1; done
	@rm -f bin/control/zeroproxy
	$(GOBUILD) -tags nohold,noreadwait -o bin/control/ ./cli/zeroproxy

demo-control: deps-main demo-build control-build ## the demo with a proxy that holds nothing: ok only if clients saw errors
	.ci/demo-control.sh

# Fills Go's build cache, so that no suite compiles while another runs.
suites-build:
	go list -test -export -f '{{"" -}}' $(SUITE_DIRS)
	go build -o /dev/null ./jepsen/suites/mirror/clients/gosql

check: ## lint, the house rules, released names and generated files, with the seconds of each part
	@SHORT=1 TABLE=$@ .ci/test.sh $(CHECKS)

test: ## the first tier: the main job, with the seconds of each part; PARTS="unit e2e" picks
	@SHORT=1 TABLE=$@ .ci/test.sh $(or $(PARTS),$(TEST_MAIN))

test-more: ## the second tier: every other feature's main tests, with the seconds of each part; PARTS picks
	@SHORT=1 TABLE=$@ .ci/test.sh $(or $(PARTS),$(TEST_MORE))

unit: rules generated unit-main unit-more unit-norace ## the tests of all packages, with the race detector

rules: build gotestsum ## the house rules, and the lists of exported names
	$(GO_TEST) $(RULES)

generated: build gotestsum ## the packages whose tests compare generated files, which go test -update rewrites
	$(RACE_BUILD) $(GENERATED)
	$(RACE_TEST) $(NO_MYSQL) $(GENERATED)

unit-main: gotestsum ## the state machine, and the proxy's hold of writes
	$(RACE_BUILD) $(UNIT_MAIN)
	$(RACE_TEST) $(NO_MYSQL) -parallel 4 $(UNIT_MAIN)

unit-build:
	@$(RACE_BUILD) $(UNIT_MORE)

unit-more: build gotestsum helm unit-build ## the other packages
	@$(RACE_TEST) $(NO_MYSQL) -p 3 $(UNIT_MORE)

stall: mysql-server ## the in-process tests, stopped for 2.5 s of every 4 s; PACKAGES picks, RUNS (5) repeats
	PACKAGES='$(PACKAGES)' RUNS=$(if $(filter file,$(origin RUNS)),5,$(RUNS)) .ci/stall.sh

unit-norace: gotestsum ## the tests that need a build tag, or skip themselves under the race detector
	$(GO_TEST) -tags faultpoint ./transport/faultpoint
	$(GO_TEST) -tags nohold ./proxy/gate
	$(GO_TEST) -run '^Test(AddressesChange|Parted|Controls)$$' ./cluster ./jepsen/sim

go-test: build gotestsum mysql-server helm ## the tests of PACKAGES on both flavours, without the race detector; takes TEST, LONG=1 and ARGS
	$(GO_TEST) -p 1 -timeout 2h $(PACKAGES) $(if $(call on,$(LONG)),-long) $(PICK_TEST) $(ARGS)

$(SUITES): build gotestsum $(if $(TEST),mysql-server)
	$(SUITE_TEST) -run '$(ONLY)' $(if $(TEST),,$(NO_MYSQL)) ./jepsen/suites/$@ $(if $(call on,$(LONG)),-long) $(SUITE_FLAGS) $(PICK_TEST) $(ARGS)

suites: build gotestsum old-programs backup-peers zabbix-programs clients bank-controls suites-build ## every suite but e2e and hosts, side by side
	$(SUITE_TEST) -p $(words $(SUITES)) $(NO_MYSQL) $(filter-out %/e2e %/hosts,$(SUITE_DIRS))

e2e: control-build ## the end-to-end tests, with real processes; ONLY=Failover picks

e2e-main: build gotestsum ## planned switches and failovers of a whole fleet
	$(SUITE_TEST) -run '$(E2E_MAIN)' ./jepsen/suites/e2e

e2e-more: build gotestsum control-build ## the other end-to-end tests
	$(SUITE_TEST) -skip '$(E2E_MAIN)|$(ON_MYSQL)' ./jepsen/suites/e2e

bank: bank-controls ## with replay, no transaction is lost or doubled and no answer is false, under kills, partitions and frozen hosts

# Proxies without digests and without markers. SHORT=1 skips their tests.
bank-controls:
	$(if $(call on,$(SHORT)),@:,for tag in nodigest nomarker; do $(GOBUILD) -tags $$tag -o bin/$$tag/ ./cli/zeroproxy || exit; done)

monitoring: ## a real Prometheus scrapes a fleet, and evaluates the alerts and the dashboard

upgrade: old-programs ## today's programs open what released programs stored

security: ## a closed fleet shows nothing on the wire, and refuses bad certificates, tokens and keepers

distance: ## fleets whose hosts are far apart; LONG=1 counts the round trips of a switchover

sites: old-programs ## two fleets and an outside source: copies, moves and a lost site; LONG=1 measures at 40 ms between the sites

hosts: package old-packages host-image $(if $(call on,$(LONG)),wordpress) ## install the package and run the commands of the manual on hosts with systemd; LONG=1 adds the long drills, DEBIAN=13 picks that release

host-image: ## bin/_image: the Debian system of those hosts; DEBIAN=13 makes bin/_image-13; needs root
	.ci/host-image.sh $(DEBIAN)

wordpress: host-image ## bin/_wordpress: the packages that the long tests of the hosts install
	.ci/wordpress.sh $(DEBIAN)

lab: package host-image ## keeps three such hosts up until Ctrl-C; bin/lab runs commands on them, reboots them and cuts their power; DEBIAN=13
	cd jepsen/suites/hosts && ZERO_BIN=$(CURDIR)/bin go test -v -timeout 0 -run '^TestKeep$$' -keep $(CURDIR)/bin/lab

availability: $(if $(RELEASE),released-packages,package) $(if $(BESIDE),released-packages) host-image $(if $(filter mariadb,$(FLAVOR)),,mysql-server) ## the same troubles on a fleet and on one plain server; SEED, COUNT, FLAVOR, ONLY=nightly or gap-all:3s,crash+lag, RELEASE=446beafc, BESIDE=446beafc; bin/availability.json
	go build -o bin/zeroavailability ./jepsen/availability
	bin/zeroavailability -seed $(SEED) $(if $(filter file,$(origin COUNT)),,-count $(COUNT)) -flavor '$(FLAVOR)' -only '$(ONLY)' -release '$(RELEASE)' -beside '$(BESIDE)' $(ARGS)

life: released-packages $(if $(RELEASE),,package) ## a drawn site meets drawn commands and faults that overlap; SEED, COUNT, FLAVOR, SITE=adopted,two, ONLY=STEP,STEP, PART=3-5, RELEASE=446beafc; bin/life.json
	go build -o bin/zeroavailability ./jepsen/availability
	$(LIFE) -seed $(SEED) $(if $(filter file,$(origin COUNT)),,-count $(COUNT)) -flavor '$(FLAVOR)' -site '$(SITE)' -only '$(ONLY)' -part '$(PART)' -release '$(RELEASE)' $(ARGS)

life-short: released-packages package ## one fixed life on each flavour, which has the cases of earlier finds
	go build -o bin/zeroavailability ./jepsen/availability
	$(LIFE) -site debian-12,mariadb,new,three,user-add,host-list,replay,pool,split -only short-mariadb
	$(LIFE) -site debian-12,mysql-8.4,new,three,create-user,address,no-replay,no-pool,no-split -only short-mysql

life-control: released-packages ## a life with proxies that replay without commit markers: ok only if a row is doubled
	go build -o bin/zeroavailability ./jepsen/availability
	$(MAKE) package BUILDFLAGS='-tags nomarker'
	$(LIFE) -site debian-12,mariadb,new,three,user-add,host-list,replay -only control | grep 'and [1-9][0-9]* are doubled'; found=$$?; rm bin/zero_*.deb; exit $$found

kubernetes: $(if $(call on,$(LAB)),kubernetes-load,image kubernetes-programs) backup-peers ## the chart on a Kubernetes of three nodes, with rollouts and faults; ONLY picks, FLAVOR=mysql, LAB=1 uses the kept cluster
	go test -c -o bin/kubernetes.test ./jepsen/kubernetes
	$(if $(call on,$(LAB)),bin/kube,.ci/kubernetes.sh) bin/kubernetes.test -test.v -test.timeout 3h -test.run '$(ONLY)' -flavor $(or $(FLAVOR),mariadb) $(PICK_TEST) $(ARGS)

compose: deploy-linters kubernetes-programs ## builds the image of compose.yaml, and plays the quick start on its services without Docker; needs root
	@.ci/deps.sh buildah:buildah jq:jq curl:curl
	.ci/debian-unpack.sh $(CURDIR)/bin/_compose/golang bookworm base-files bash ca-certificates:alone coreutils dash findutils grep gzip make mawk sed
	go mod download
	.ci/compose.sh

kubernetes-lab: image kubernetes-programs ## keeps such a cluster up until Ctrl-C; bin/kube runs kubectl, helm or any command beside it
	.ci/kubernetes.sh --keep

kubernetes-load: image ## gives the nodes of that cluster a new build of the image
	bin/kube lab load bin/zero-image.tar

kubernetes-programs: helm ## bin/_kubernetes: Kubernetes, containerd, CoreDNS and stand-ins for the database images
	@.ci/deps.sh procps:pgrep libseccomp2:dpkg
	.ci/kubernetes-programs.sh
	git archive --prefix=released/ a3b332ba cli/deploy/helm/zero cli/deploy/prometheus | tar -xC bin/_kubernetes

console: ## the console in Chromium, against a real fleet; LONG=1 checks the stated times, PICTURES=1 takes the manual's screenshots
console: SUITE_FLAGS = $(if $(call on,$(PICTURES)),-pictures $(CURDIR)/docs/images)

relays: ## services and tunnels on separate hosts, with real tools and faults; LONG=1 checks sizes and times, ONLY=Drain picks

rebuilds: ## clones on separate hosts, with faults; LONG=1 adds the kill matrix and the figures, ONLY picks

healthy: ## if status exits with 0, a failover works; SEEDS=1,5-9 or ENTRIES=brake,stop-slave picks, ONLY=. runs each entry alone, TURNS=6 lets them share fleets
healthy: SUITE_FLAGS = -test.run= -seeds '$(SEEDS)' -entries '$(ENTRIES)' -each '$(ONLY)' -death $(DEATH) -turns $(TURNS)

healthy-control: build ## that test with keepers that overlook unmanaged replicas: ok only if status exits with 0 and rows are lost
	mkdir -p bin/nostrangers && ln -sf ../zeroproxy ../zeroagent ../zeroctl bin/nostrangers/ && $(GOBUILD) -tags control -o bin/nostrangers/ ./cli/zerokeeper
	ZERO_CONTROL=nostrangers,nomarks ZERO_BIN=$(CURDIR)/bin/nostrangers go test -count=1 ./jepsen/suites/healthy -entries stranger-acknowledges | grep 'status exited with 0, but .*Lost:.[0-9]'

backups: backup-peers released ## backups, purges and restores against a real S3 server; LONG=1 adds the kill matrix and the figures, ONLY picks

backup-peers: ## bin/peers: the S3 server versitygw and grpc-health-probe
	@# The server's cloud and vault clients never run here, and compile faster without optimisation.
	.ci/peer.sh s3 $(foreach m,hashicorp aws/aws-sdk-go-v2/service segmentio Azure AzureAD,'-gcflags=github.com/$(m)/...=-N -l')
	.ci/peer.sh probe

zabbix: zabbix-programs ## the monitoring exchange against real Zabbix programs; LONG=1 adds random faults and floods, ONLY picks

zabbix-programs: ## bin/zabbix and bin/zabbix7: Debian's Zabbix proxy, agents, server and frontend, unpacked
	.ci/zabbix.sh

mirror: clients suites-build ## real clients, directly and through a proxy, with equal answers; FULL=1 plays with all that there are

mirror-settings: build clients ## the mirror under the drawn server settings of RUNS random seeds; SEED=7 repeats one
	ZERO_BIN=$(CURDIR)/bin ZERO_MIRROR=$(if $(call on,$(FULL)),all) go test -v -count=1 -timeout 2h -run '^TestDrawnSettings$$' ./jepsen/suites/mirror -seed $(SEED) -draw $(RUNS)

mysql-test: mysql-test-files gotestsum ## MariaDB's own tests, directly and through pool and split; LONG=1 plays all files, of which ONLY picks
	$(GO_TEST) -timeout 3h -run '^TestMariaDBSuite/$(ONLY)' ./proxy/mysql -suite $(CURDIR)/bin/mysql-test $(if $(call on,$(LONG)),-long)

mysql-test-files: ## bin/mysql-test: Debian's mysql-test and its server, unpacked
	.ci/mysql-test.sh

feeds: build mysql-server ## go-mysql, mysqlbinlog and the schema tools through switches; gh-ost only if it is on the PATH
	cd jepsen/peers/feed && go build -o $(CURDIR)/bin/peers/ .
	ZERO_BIN=$(CURDIR)/bin go test -v -count=1 -timeout 30m -run 'ChangeFeed|SchemaTool' ./jepsen/suites/e2e -feed $(CURDIR)/bin/peers/feed -gh-ost "$$(command -v gh-ost)" $(PICK_TEST)

applications: build application-programs ## MediaWiki and ActiveRecord's migrations through 20 planned switches; Django and Rails through 20 kills
	ZERO_BIN=$(CURDIR)/bin go test -v -count=1 -timeout 40m -run '^TestApplications' ./jepsen/suites/mirror -long

orms: build ## a store in seven libraries, and WordPress, through 20 kills; reports the requests that survive
	.ci/orms.sh
	cd jepsen/peers/gorm && go build -o $(CURDIR)/bin/peers/ .
	ZERO_BIN=$(CURDIR)/bin go test -v -count=1 -timeout 40m -run '^TestORMs' ./jepsen/suites/mirror -orm-kills 20

application-programs: ## bin/mediawiki: Debian's MediaWiki, unpacked; installs Debian's Django and ActiveRecord
	.ci/applications.sh

clients: ## bin/clients: connectors that Debian 12 has no package of; FULL=1 for those that only make soak needs
	.ci/clients.sh $(if $(call on,$(FULL)),all)

mysql: mysql-unit mysql-fleets mysql-endings ## the tests on MySQL

mysql-unit: mysql-server build gotestsum ## the contract suite, and the packages' tests on MySQL servers
	$(RACE_TEST) -run '$(ON_MYSQL)' $(filter-out $(SUITE_DIRS),$(MYSQL))

mysql-fleets: mysql-server build gotestsum package host-image old-programs backup-peers clients bank-controls ## switches, failovers, clones and restores on MySQL
	$(SUITE_TEST) -p $(words $(SUITES)) -run '$(ON_MYSQL)' $(filter $(SUITE_DIRS),$(MYSQL))

mysql-endings: mysql-server jepsen-build ## a MySQL primary is killed and shut down under load; FULL=1: 100 kills and 20 shutdowns
	bin/zerojepsen -bin bin -only G19 -seed $(SEED) $(if $(call on,$(FULL)),-full)

mysql-server: ## bin/mysql: a MySQL server, unless ZERO_MYSQL_DIR names one; prints its version
	.ci/servers.sh

helm: ## bin/helm: Helm, for the tests of the chart
	@.ci/program.sh helm kubernetes-helm=4.2.0

deploy-linters: ## bin/docker-compose and bin/actionlint, which check compose.yaml and the workflow
	@.ci/program.sh docker-compose docker-compose=5.5.1
	@.ci/program.sh actionlint actionlint=1.7.12

released: ## bin/released: the programs of the last release, built from git history
	.ci/released.sh programs

released-packages: ## bin/released/*/zero.deb: the package of the last release
	.ci/released.sh package

# The older releases only make old data. SHORT=1 skips those tests, so the two tiers build one release.
old-programs:
	.ci/released.sh programs $(if $(call on,$(SHORT)),,all)

old-packages:
	.ci/released.sh package $(if $(call on,$(SHORT)),,all)

jepsen-build: build released
	go build -o bin/zerojepsen ./jepsen/zerojepsen
	bin/zerojepsen -build -bin bin $(if $(call on,$(SHORT)),-short)

jepsen: deps jepsen-build ## partitions, kills and power cuts under load; ONLY=G2 picks, SEED=7 repeats; more in jepsen/README.md
	bin/zerojepsen -bin bin -only '$(ONLY)' -seed $(SEED) -count $(RUNS) $(if $(call on,$(SHORT)),-short) $(if $(call on,$(FULL)),-full) $(if $(call on,$(ALONE)),-alone) -log-store '$(LOGSTORE)' -report jepsen-report.json $(ARGS)

compat: ## another module compiles a use of every exported name of the last release
	.ci/compat.sh

model: ## search the model of the datasource switch: every scope must hold, every rule's removal be caught
	go run ./jepsen/model/zeromodel -all -trace=false -budget 1h

verify: lint lint-more cross ## all static checks

lint: tools ## gofmt, vet, staticcheck, switches over enums, go.mod and shell syntax
	@.ci/lint.sh

lint-more: deploy-linters ## the static checks of the builds with tags, the other modules, compose.yaml and the workflow
	@.ci/lint.sh more

cross: ## zeroctl compiles for macOS and Windows
	@.ci/lint.sh cross

gotestsum:
	@mkdir -p bin/tools bin/results
	@cd jepsen/tools && go build -o $(CURDIR)/bin/tools/ gotest.tools/gotestsum

tools: gotestsum ## bin/tools: staticcheck, exhaustive, gotestsum and benchstat, at the versions of jepsen/tools/go.mod
	@cd jepsen/tools && go build -o $(CURDIR)/bin/tools/ honnef.co/go/tools/cmd/staticcheck github.com/nishanths/exhaustive/cmd/exhaustive golang.org/x/perf/cmd/benchstat

bench: tools ## benchmarks of all packages; BENCH=regexp, COUNT=6; against bin/bench.old if it is there
	go test -run '^$$' -bench '$(BENCH)' -benchmem -count $(COUNT) ./... | tee bin/bench.new
	bin/tools/benchstat $$([ ! -e bin/bench.old ] || echo bin/bench.old) bin/bench.new

peers: ## bin/peers: what zero is measured beside, at the versions of jepsen/peers/go.mod
	@mkdir -p bin/peers
	cd jepsen/peers && go build -o $(CURDIR)/bin/peers/etcd go.etcd.io/etcd/server/v3 && go build -o $(CURDIR)/bin/peers/ ./etcdload

bench-keeper: build peers ## three keepers beside three members of etcd; LOGSTORE=wal picks their log's store, POINT=5s is the time of each load; bench-keeper.json, or bench-keeper-wal.json
	go build -o bin/zerokeeperbench ./jepsen/bench/keeperbench
	bin/zerokeeperbench -bin bin -peers bin/peers -store '$(LOGSTORE)' -duration $(POINT) -report bench-keeper$(if $(LOGSTORE),-$(LOGSTORE)).json

bench-mysql: build ## sysbench directly, through HAProxy, MySQL Router and zeroproxy in turn, then with the pool, the read split and replay; ROUNDS=5, POINT=2s, ONLY=point_select_16, split or replay picks, WITH=FILE is another build of zeroproxy; bench-mysql.json
	@.ci/deps.sh haproxy:haproxy
	@.ci/debian-unpack.sh $(CURDIR)/bin/router sid mysql-router
	go build -o bin/zeromysqlbench ./jepsen/bench/mysqlbench
	bin/zeromysqlbench -bin bin -router bin/router -rounds $(ROUNDS) -duration $(if $(filter file,$(origin POINT)),2s,$(POINT)) -only '$(ONLY)' -with '$(WITH)' -report bench-mysql.json

bench-idle: package $(if $(BESIDE),released-packages) host-image $(if $(filter mariadb,$(FLAVOR)),,mysql-server) ## what each daemon of an idle fleet of setup uses; POINT=1m is the sample, FLAVOR picks, BESIDE=446beafc compares; bin/bench-idle.json
	go build -o bin/zeroavailability ./jepsen/availability
	bin/zeroavailability -idle $(if $(filter file,$(origin POINT)),1m,$(POINT)) -tables 0 -flavor '$(FLAVOR)' -beside '$(BESIDE)' -report bin/bench-idle.json $(ARGS)

bench-peers: build mysql-server ## zero beside Galera and Group Replication; ROUNDS=5 of POINT=5s, RUNS=1 of each failure, FLAVOR picks; bench-peers.json
	@.ci/deps.sh haproxy:haproxy galera-4:/usr/lib/galera/libgalera_smm.so socat:socat
	go build -o bin/zeropeerbench ./jepsen/bench/peerbench
	bin/zeropeerbench -bin bin -rounds $(ROUNDS) -duration $(POINT) -events $(RUNS) -only '$(FLAVOR)'

bench-relay: build ## services beside HAProxy, and tunnels beside frp; ROUNDS=5, POINT=1s, ONLY picks; bench-relay.json
	@.ci/deps.sh haproxy:haproxy
	.ci/peer.sh frp
	go build -o bin/zerorelaybench ./jepsen/bench/relaybench
	bin/zerorelaybench -bin bin -peers bin/peers -rounds $(ROUNDS) -duration $(if $(filter file,$(origin POINT)),1s,$(POINT)) -only '$(ONLY)' -report bench-relay.json

bench-monitor: deps build ## monitored values on three keepers: rate, latency, restart and memory; ROUNDS=5, ONLY picks; bench-monitor.json
	go build -o bin/zeromonitorbench ./jepsen/bench/monitorbench
	bin/zeromonitorbench -bin bin -rounds $(ROUNDS) -only '$(ONLY)' -report bench-monitor.json

deps: ## install the Debian packages that the tests need; check Go
	@.ci/deps.sh --more

deps-soak: ## also install the clients that only the ledger needs
	@.ci/deps.sh --soak

deps-main: ## install only what the first tier needs
	@.ci/deps.sh

deps-demo: ## install only what the demo needs: MariaDB
	@.ci/deps.sh --demo
	@echo "demo: compiling; the first time takes some minutes"

fmt: ## format the sources
	gofmt -w agent cli cluster fsm jepsen proxy transport

ledger-build:
	@go build -o bin/zeroledger ./jepsen/internal/ledger

due: deps ledger-build ## what the gate leaves out, for about FOR (30m): failed rows of jepsen/ledger.tsv, new ones, then the oldest
	bin/zeroledger due -for $(FOR) -rows '$(value ROWS)'

soak: deps ledger-build ## a whole round of the ledger, which takes hours; ROWS=regexp picks by name
	bin/zeroledger due -rows '$(value ROWS)'

ledger: ledger-build ## adds the rows of new tests, also of those that the last gate skipped, and removes those of deleted ones
	bin/zeroledger update -results bin/results

ledger-current: ledger-build ## each suite's test and each scenario has a row
	bin/zeroledger check

ledger-complete: ledger-build ## after a whole gate: each test has run there, or has a row
	bin/zeroledger check -results bin/results

fuzz: ## every fuzz target for FUZZTIME (30s); FUZZ=regexp picks
	.ci/fuzz.sh $(FUZZTIME)

fuzz-smoke: ## every fuzz target for a moment, 30 s in all without compilation
	.ci/fuzz.sh --budget 30

clean: ## remove what was built
	rm -rf bin bench-keeper*.json bench-monitor.json bench-mysql.json bench-peers.json bench-relay.json demo-report.json jepsen-report.json jepsen-runs
