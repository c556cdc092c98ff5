# Andon. `make help` lists what there is.

GO      ?= go
FUZZTIME ?= 20s
PREFIX  ?= /usr/local

# Every target compiles as a release does, so all of them share the build cache. The linker drops a debugger's data from
# every program, so the compiler need not write it.
export GOFLAGS := -trimpath -gcflags=all=-dwarf=false $(shell GOTOOLCHAIN=local $(GO) env GOFLAGS 2>/dev/null)
export CGO_ENABLED ?= 0

# Go's library is part of the program, so every target uses the version that go.mod names. Go downloads it if necessary.
export GOTOOLCHAIN ?= $(shell sed -n 's/^toolchain //p' go.mod)

.DEFAULT_GOAL := help
.PHONY: help run demo build install dist test check test-release
.PHONY: test-scenarios test-browser test-race test-slow test-sdks test-stress test-long test-real test-mutants test-packages test-image test-suites test-agents
.PHONY: golden docs screenshots formatting vet lint vulncheck bench soak fuzz

help: ## list the targets
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@echo
	@echo "As root, make test and the other targets that need a database, a browser, Node.js or a proxy install it from Debian."

run: build ## control plane, gateway, ledger, bus and a simulated provider in one process
	@exec ./bin/andon dev

demo: build ## one incident from the first signal to the postmortem, in under a minute
	@exec ./bin/andon demo

build: ## build bin/andon and bin/andon-verify
	@GO="$(GO)" sh .ci/build.sh

install: ## the programs, manual pages and shell completion into PREFIX, by default /usr/local
	@GO="$(GO)" PREFIX="$(PREFIX)" DESTDIR="$(DESTDIR)" sh .ci/install.sh

dist: ## archives, packages, checksums and an SBOM in dist/; KEY=FILE signs them; ONLY=linux/amd64,darwin/arm64
	@GO="$(GO)" $(GO) run ./packaging $(if $(KEY),-key "$(KEY)") $(if $(ONLY),-only "$(ONLY)")

# Programs that tests need: a PKCS#11 token in software, Node.js for the providers' SDKs, a browser, a database with its pooler,
# and pip, with which slow tests install ClickHouse's engine.
TOKEN   := softhsm2-util=softhsm2
NODE    := node=nodejs npm=npm
BROWSER := chromium=chromium
DB      := initdb=postgresql
POOLER  := pgbouncer=pgbouncer
PIP     := pip3=python3-pip

# These folders play whole incidents, which takes longer than all other tests together.
SCENARIO_FOLDERS := test/scenarios test/outages test/failures
TEST_PACKAGES = $(filter-out $(SCENARIO_FOLDERS:%=andon/%) $(SCENARIO_FOLDERS:%=andon/%/%),$(shell $(GO) list -e -find ./...))

# Each file with the build tag slow belongs to one target. Only test-long runs LONG_FILES, which are long random runs,
# measurements and tools. test-browser runs those of internal/app, except CLUSTER_FILES, and test-slow runs the rest.
TAGGED_FILES = $(shell grep -rl --include='*_test.go' --exclude-dir=node_modules '^//go:build slow\b' cmd internal packaging test)
LONG_FILES := test/outside/% test/bench/% packaging/% internal/domain/% internal/gateway/% internal/lib/sensitive/% \
	cmd/andon/soak_% cmd/andon/crash_% cmd/andon/notices_% cmd/andon/related_% cmd/andon/replacement%
CLUSTER_FILES := $(addprefix internal/app/,cluster% podhistories% stopsfaults% ordinary%)
WAREHOUSE := internal/domain/record/warehouse
CLICKHOUSE_FILES = $(filter-out $(WAREHOUSE)/bench%,$(filter $(WAREHOUSE)/%,$(TAGGED_FILES)))
BROWSER_FILES = $(filter-out $(CLUSTER_FILES),$(filter internal/app/%,$(TAGGED_FILES)))
SLOW_FILES = $(filter-out $(LONG_FILES) $(BROWSER_FILES),$(TAGGED_FILES)) $(CLICKHOUSE_FILES)

# test_files FILES runs the tests of these slow files. Some of them build the program themselves. Go's test cache does not
# see its sources, so it is turned off.
list_tests = $(shell sed -n 's/^func \(Test[A-Za-z0-9_]*\).t \*.*/\1/p' $(1) | paste -s -d '|' -)
test_files = GO="$(GO)" RAPID_SEED=1 PACKAGES="$(addprefix ./,$(sort $(dir $(1))))" BUILD_FLAGS="-tags slow" \
	sh .ci/test.sh -short -count=1 -run '$(or $(value ONLY),^($(call list_tests,$(1)))$$)'

RUN_ONLY = $(if $(ONLY),-run '$(value ONLY)')

test: ## after a change: the tests of packages, without the scenarios; options: PACKAGES=./ledger/... ONLY=Hold
	@GO="$(GO)" WANT="$(TOKEN) $(DB)" IN_MEMORY=1 RAPID_SEED=1 PACKAGES="$(or $(PACKAGES),$(TEST_PACKAGES))" \
		sh .ci/test.sh -short -timeout 20m $(RUN_ONLY)
	@echo "not run  what make check and make test-release add, such as the scenarios, the browser and the race detector"

check: ## what CI runs: formatting, build, test, vet, lint, test-scenarios, test-browser, test-race, and a tree that stays clean
	@GO="$(GO)" sh .ci/check.sh formatting build test "&vet lint" test-scenarios test-browser test-race

# test-long includes the tests of test-slow and test-sdks.
test-release: ## before a release: check, and every other test; takes hours, and needs root
	@GO="$(GO)" sh .ci/parts.sh check vulncheck test-long "test-race ALL=1" test-stress "test-scenarios FOR=10m" \
		fuzz test-real "test-real LATEST=1" test-suites test-agents test-packages soak

# Without a package argument, go test prints each scenario's result at once.
SCENARIO_FLAGS = -vet=off -timeout 0 -for "$(or $(FOR),10m)" $(if $(SEED),-seed "$(SEED)") $(if $(COUNT),-seeds "$(COUNT)")

test-scenarios: ## whole incidents with fixed seeds; to play other seeds instead (see test/README.md): FOR=10m SEED=7 COUNT=40 ONLY=abuse
	@$(if $(PACKAGES),echo "make test-scenarios has no option PACKAGES. For one folder run: make test PACKAGES=$(PACKAGES)"; exit 2)
ifeq ($(FOR)$(SEED)$(COUNT)$(ONLY),)
	@GO="$(GO)" IN_MEMORY=1 RAPID_SEED=1 PACKAGES="$(SCENARIO_FOLDERS:%=./%/...)" sh .ci/test.sh -short -timeout 30m
else
	@$(if $(filter-out outages abuse quiet,$(ONLY)),echo "Here ONLY must be outages or abuse or quiet. To select a test by name run: make test PACKAGES=./test/outages ONLY=NAME"; exit 2)
	@$(if $(filter abuse quiet,$(ONLY)),true,cd test/scenarios && $(GO) test -run '^TestScenarios$$' $(SCENARIO_FLAGS))
	@$(if $(filter-out quiet,$(ONLY) $(SEED) $(COUNT)),true,cd test/scenarios && $(GO) test -vet=off -timeout 0 -v -run '^TestQuietStaysQuiet$$' -quiet 24h)
	@$(if $(filter outages quiet,$(ONLY)),true,cd test/scenarios/abuse && $(GO) test -run '^TestAbuse$$' $(SCENARIO_FLAGS) $(if $(COUNT),,$(if $(SEED),-v)))
endif

test-browser: ## the console in Chromium, and the manual's commands; option: ONLY=Tutorial
	@sh .ci/want.sh $(BROWSER)
	@command -v chromium >/dev/null || { echo "The console's tests need chromium, which is not on your PATH. Install it, and try again."; exit 1; }
	@WANT="$(NODE) $(DB)" $(call test_files,$(BROWSER_FILES)) -timeout 45m

RACE_PACKAGES = $(if $(ALL),./internal/control/... ./internal/gateway/... ./test/integration,./internal/control/core ./internal/gateway) ./internal/app/apptest

test-race: ## the race detector on a whole gateway, the control plane's core and one installation; needs a C compiler; options: ALL=1 (all of the control plane and the gateway) PACKAGES=./ledger/... ONLY=Hold
	@GO="$(GO)" CGO_ENABLED=1 WANT="gcc=build-essential $(TOKEN) $(DB)" IN_MEMORY=1 RAPID_SEED=1 PACKAGES="$(or $(PACKAGES),$(RACE_PACKAGES))" \
		BUILD_FLAGS=-race sh .ci/test.sh -short -timeout 45m $(RUN_ONLY)

test-slow: ## real processes and clusters, ClickHouse, the npm SDKs and the upgrade from the latest release; option: ONLY=Cluster
	@WANT="$(NODE) $(DB) $(POOLER) $(PIP)" $(call test_files,$(SLOW_FILES)) -timeout 90m

# One test downloads the newest SDKs. Go's test cache does not see them, so it is turned off.
test-sdks: ## the tests with the providers' Go and Python SDKs, which take minutes to compile and start
	@GO="$(GO)" WANT="$(NODE)" RAPID_SEED=1 PACKAGES="./test/sdktest ./test/sdktest/lists ./internal/wire/wires" BUILD_FLAGS="-tags gosdk" \
		sh .ci/test.sh -count=1 -timeout 30m $(RUN_ONLY)

test-stress: ## the tests of packages and scenarios beside a busy processor, paused at random for up to 3 s; options: PACKAGES=./ledger/... ONLY=Hold COUNT=10
	@case "$(COUNT)" in *[!0-9]* | 0*) echo "COUNT must be a positive number, such as 10."; exit 2 ;; esac
	@GO="$(GO)" WANT="$(TOKEN) $(DB)" IN_MEMORY=1 RAPID_SEED=1 PACKAGES="$(PACKAGES)" STRESS=1 \
		sh .ci/test.sh -short -timeout 90m -count "$(or $(COUNT),1)" $(RUN_ONLY)

USE_LATEST = $(filter-out 0,$(LATEST))
REAL_TESTS = $(or $(ONLY),$(if $(USE_LATEST),^Test(Agent|CodingAgents|Copilot|Prices)))

test-real: ## installs model servers, proxies and monitoring systems, and runs Andon among them; ONLY=HAProxy selects tests; LATEST=1 tests the newest coding agents and price table
	@GO="$(GO)" ANDON_REAL_LATEST="$(USE_LATEST)" PACKAGES=./test/realtest BUILD_FLAGS="-tags real" \
		sh .ci/test.sh -count=1 -timeout 150m $(if $(REAL_TESTS),-run "$(REAL_TESTS)")

test-long: ## all tests with all their rounds, and with new random inputs; can take over an hour on two cores
	@GO="$(GO)" WANT="$(TOKEN) $(NODE) $(BROWSER) $(DB) $(POOLER) $(PIP)" BUILD_FLAGS="-tags gosdk,slow" sh .ci/test.sh -count=1 -timeout 120m

test-packages: ## installs the deb and a clone on clean roots, runs the image in a container, and uses them there; needs root
	@GO="$(GO)" sh .ci/test-packages.sh

test-image: ## the part of test-packages that follows the manual's commands for a container; needs root, and installs podman
	@GO="$(GO)" sh .ci/test-image.sh

test-suites: ## the providers' own SDK test suites, directly and through a gateway; takes minutes
	@sh .ci/want.sh $(NODE)
	@$(GO) run ./test/sdktest/suites

test-agents: build ## coding agents from npm through a gateway, and what their users see of a stop; takes minutes; ONLY=codex,opencode ROWS=stop,tool SHOW=1
	@sh .ci/want.sh $(NODE)
	@$(GO) run ./test/sdktest/agents $(if $(ONLY),-only "$(ONLY)") $(if $(ROWS),-rows "$(ROWS)") $(if $(SHOW),-show)

test-mutants: ## changes conditions in the safety code, and lists the changes that no test catches; options: COUNT=200 SEED=1 ONLY=holds,order/follower.go:96 PACKAGES=order RUN=TestName BUDGET=1m OUT=DIR
	@$(GO) run ./test/mutants $(if $(COUNT),-count "$(COUNT)") $(if $(SEED),-seed "$(SEED)") $(if $(ONLY),-only "$(ONLY)") \
		$(if $(PACKAGES),-packages "$(PACKAGES)") $(if $(RUN),-run '$(value RUN)') $(if $(BUDGET),-budget "$(BUDGET)") $(if $(OUT),-out "$(OUT)")

GOLDEN_PACKAGES = $(shell $(GO) list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | awk '/.andon\/internal\/lib\/golden/ { print $$1 }')

golden: ## rewrite the golden files, which hold the wording that tests expect; review the result with git diff
	@GO="$(GO)" IN_MEMORY=1 RAPID_SEED=1 PACKAGES="$(GOLDEN_PACKAGES)" sh .ci/test.sh -short -timeout 20m -update

docs: ## rewrite the generated pages in docs/reference
	@$(GO) test -count=1 -run '^TestReference_' ./internal/app ./internal/app/config ./internal/cli ./internal/domain/execution/ready ./$(WAREHOUSE) ./internal/ops ./plan -update

screenshots: ## follow the tutorial and the guides, and update their output and the pictures in docs/images; PAGES=1 instead saves every page of the console in shots/
	@sh .ci/want.sh $(BROWSER)
ifdef PAGES
	@rm -rf shots && mkdir shots
	@ANDON_SHOTS="$(CURDIR)/shots" $(GO) test -tags slow -count=1 -timeout 30m -run 'InTheBrowser|RowsStay|ThePageLooksOld' ./internal/app
	@ls shots | wc -l | sed 's/$$/ pictures in shots/'
else
	@$(GO) test -tags slow -count=1 -timeout 20m -run '^Test(Tutorial|Readme|Guide)_' -skip InTheConsole ./internal/app -update
	@$(GO) test -count=1 -run '^TestRecording_' ./test/manual -update
endif

formatting: ## checks that gofmt would change nothing
	@files=$$(gofmt -l $$(git ls-files '*.go' 2>/dev/null || find . -name '*.go')) && [ -z "$$files" ] || \
		{ echo "These files are not formatted. Run gofmt -w on them:"; echo "$$files"; exit 1; }

vet: ## go vet over code and tests
	@$(GO) vet -tags gosdk,slow,real ./...

lint: ## staticcheck over code and tests, of the version in tools/go.mod; takes minutes the first time
	@$(GO) tool -modfile=tools/go.mod staticcheck -tags gosdk,slow,real ./...

vulncheck: ## govulncheck over the programs; fails if it cannot reach its database; options: VULNDB=file:///PATH or VULNDB=proxy, PACKAGES=./ledger/...
	@GO="$(GO)" VULNDB="$(VULNDB)" PACKAGES="$(PACKAGES)" sh .ci/vulncheck.sh

bench: ## measures Andon next to nginx, HAProxy and Envoy, and rewrites the published tables (see test/bench/README.md); options: ONLY=small,block QUICK=1 PROFILE=DIR PEERS=1 (also LiteLLM and Portkey) PEERS=exposed (even if Portkey must listen on all interfaces) AGAINST=COMMIT (compares with an older build)
	@sh .ci/want.sh nginx=nginx-light haproxy=haproxy
	@$(GO) run ./test/bench $(if $(QUICK),-quick) $(if $(ONLY),-only "$(ONLY)") $(if $(PROFILE),-cpuprofile "$(PROFILE)") $(if $(PEERS),-peers) $(if $(filter exposed,$(PEERS)),-expose-portkey) $(if $(AGAINST),-against "$(AGAINST)")

soak: $(if $(PROGRAM),,build) ## an hour of mixed load, under which memory, goroutines, descriptors and disk have to stay flat; options: STRETCH=2 (the same load in twice the time, for a slow machine) FOR=30m OUT=DIR PROGRAM=FILE (already built)
	@$(GO) run ./test/bench/soak/run $(if $(STRETCH),-stretch "$(STRETCH)") $(if $(FOR),-for "$(FOR)") $(if $(OUT),-out "$(OUT)") $(if $(PROGRAM),-program "$(PROGRAM)")

fuzz: ## every fuzz target, and keeps the message and the input of each failure; options: FUZZTIME=20s ONLY=Proxy (a regular expression for names or folders) OUT=fuzz-failures
	@GO="$(GO)" FUZZTIME="$(FUZZTIME)" ONLY='$(value ONLY)' OUT="$(OUT)" sh .ci/fuzz.sh
