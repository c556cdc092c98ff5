# Andon. `make help` lists what there is.

GO      ?= go
FUZZTIME ?= 20s
PREFIX  ?= /usr/local

# Every target leaves out the debugger's tables, which saves a fifth of the time, and trims paths, so that
# clones share the build cache. `go build` and `go test` keep both.
export GOFLAGS := -trimpath -gcflags=all=-dwarf=false $(shell $(GO) env GOFLAGS 2>/dev/null)
# Like the releases, they need no C compiler. Go's own linker is also faster.
export CGO_ENABLED ?= 0

# Without optimization, these packages compile in half the time. The targets that use these lists therefore share only
# the other packages with make build. OPTIMIZED_FOLDERS are the exceptions: they allocate nothing only when functions are
# inlined, or their tests would lose more time than the compiler saves.
UNOPTIMIZED_FOLDERS := api authority cmd correction internal ledger order packaging plan playbook recovery signaltype test trigger
OPTIMIZED_FOLDERS := $(addprefix internal/,gateway/head gateway/limit gateway/upstream lib/detect wire)
UNOPTIMIZED_MODULES := cel.dev go.yaml.in google.golang.org go.opentelemetry.io/otel golang.org/x/crypto \
	$(addprefix github.com/,andybalholm antlr4-go aws !azure golang-jwt go-jose goccy google/go-cmp jackc klauspost nats-io oschwald) \
	$(addprefix github.com/,prometheus rogpeppe santhosh-tekuri spf13)
# Packages are selected by folder. go test compiles a pattern of import paths again for each dependency of each test
# program, which adds a quarter of a second for each. Go accepts only relative folders, and TO_ROOT leads to / from
# anywhere, so tests that run go in their own folder get the same flags.
TO_ROOT := ../../../../../../../../../../../../../../../../../../../../../../../..
SOURCE_FOLDER := $(shell pwd)
MODULE_CACHE := $(shell $(GO) env GOMODCACHE 2>/dev/null)
# A pattern cannot contain = or ', so the packages below such a folder stay optimized.
compile_with = $(if $(findstring =,$(2))$(findstring ',$(2)),,$(foreach prefix,$(3),'-gcflags=$(TO_ROOT)$(2)/$(prefix)...=$(1)-dwarf=false'))
UNOPTIMIZED := $(call compile_with,-N -l ,$(SOURCE_FOLDER),$(UNOPTIMIZED_FOLDERS)) \
	$(call compile_with,,$(SOURCE_FOLDER),$(OPTIMIZED_FOLDERS)) \
	$(call compile_with,-N -l ,$(MODULE_CACHE),$(UNOPTIMIZED_MODULES))
test test-slow test-sdks test-race test-real test-mutants golden docs screenshots lint check: export GOFLAGS += $(UNOPTIMIZED)

# Without inlining, these packages compile in two thirds of the time. No request and no stop runs through them:
# they are the CLI, work that people do before and after an incident, and libraries for credentials and setup.
# Do not add -N. The linker keeps the largest copy of a generic function, and would use it on the request path too.
NOT_INLINED := $(addprefix andon/internal/,cli ops app/demo app/setup control/preparation domain/preparation) \
	$(addprefix andon/internal/control/recovery/,afteractions appeals evaluations) andon/internal/domain/recovery/afteraction \
	$(addprefix github.com/aws/aws-sdk-go-v2/,config credentials feature service) github.com/aws/smithy-go/transport/http/protocol \
	$(addprefix github.com/,Azure AzureAD coreos golang-jwt go-jose goccy prometheus/procfs spf13) \
	go.opentelemetry.io/otel/semconv
build install: export GOFLAGS += $(foreach top,$(NOT_INLINED),'-gcflags=$(top)/...=-l -dwarf=false')

.DEFAULT_GOAL := help
.PHONY: help run demo build install dist test test-slow test-sdks test-race test-real test-long test-mutants test-packages test-suites test-agents
.PHONY: golden docs screenshots lint check bench soak fuzz shots suites agents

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

# Programs that tests need: a PKCS#11 token in software, Node.js for the providers' SDKs, a browser, and a database with its pooler.
TOKEN   := softhsm2-util=softhsm2
NODE    := node=nodejs npm=npm
BROWSER := chromium=chromium
DB      := initdb=postgresql
POOLER  := pgbouncer=pgbouncer

# The tests in files with the build tag slow. make test does not compile them, and has a smaller check of
# most subjects: the pages' HTML, the names of the manual's commands, the messages for older gateways, and
# whole installations within one process.
SLOW_FILES = $(shell grep -rl --include='*_test.go' --exclude-dir=node_modules '^//go:build slow$$' cmd internal packaging test)
SLOW_TESTS = $(shell sed -n 's/^func \(Test[A-Za-z0-9_]*\).t \*.*/\1/p' $(SLOW_FILES) | paste -sd '|' -)

# The packages that have tests. Those that take longest begin first, so that none of them runs alone at the end.
TEST_PACKAGES = ./internal/app ./internal/control ./internal/gateway ./internal/cli ./ledger ./plan \
	./order ./trigger ./test/repository \
	$(shell $(GO) list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...)

test: ## all but the slow tests, the long ones with fewer rounds; may install the Debian packages postgresql and softhsm2
	@GO="$(GO)" WANT="$(TOKEN) $(DB)" IN_MEMORY=1 RAPID_SEED=1 PACKAGES="$(TEST_PACKAGES)" sh .ci/test.sh -short -timeout 12m
	@echo "not run  $(words $(subst |, ,$(SLOW_TESTS))) (in make test-slow), the providers' Go and Python SDKs (in make test-sdks)"

# Some slow tests build the program themselves. Go's test cache does not see its sources, so it is turned off.
test-slow: ## a browser, the npm SDKs, fleets of real processes, earlier releases, the manual's commands, and the tools for benchmarks and packages
	@GO="$(GO)" WANT="$(NODE) $(BROWSER) $(DB) $(POOLER)" PACKAGES="$(addprefix ./,$(sort $(dir $(SLOW_FILES))))" \
		sh .ci/test.sh -tags slow -short -count=1 -timeout 30m -run '^($(SLOW_TESTS))$$'

test-sdks: ## the tests with the providers' Go and Python SDKs, which take minutes to compile and start
	@GO="$(GO)" WANT="$(NODE)" PACKAGES="./test/sdktest ./internal/wire/wires" sh .ci/test.sh -tags gosdk -timeout 30m

# The packages that share memory between goroutines: the control plane, the gateway, the ledger, orders, and the
# libraries that have goroutines or locks of their own. Whole installations (internal/app) and the CLI are left out.
RACE_PACKAGES := ./internal/control/... ./internal/gateway/... ./ledger/... ./order \
	$(addprefix ./internal/lib/,blob bus/... credential detect guard keyring paged postgres/... store/...) \
	./internal/domain/execution/delivery/... ./internal/domain/people ./internal/wire/conversation

test-race: ## the short tests of the concurrent packages with the race detector, which needs a C compiler; not in CI; ONLY=Hold selects tests
	@GO="$(GO)" CGO_ENABLED=1 WANT="gcc=build-essential $(TOKEN) $(DB)" IN_MEMORY=1 RAPID_SEED=1 PACKAGES="$(RACE_PACKAGES)" \
		sh .ci/test.sh -race -short -timeout 45m $(if $(ONLY),-run "$(ONLY)")

test-real: ## installs model servers, proxies and monitoring systems, and runs Andon among them; not in CI; ONLY=HAProxy selects tests
	@GO="$(GO)" PACKAGES=./test/realtest sh .ci/test.sh -tags real -count=1 -timeout 90m $(if $(ONLY),-run "$(ONLY)")

test-long: ## all tests with all their rounds, and with new random inputs; takes half an hour
	@GO="$(GO)" WANT="$(TOKEN) $(NODE) $(BROWSER) $(DB) $(POOLER)" sh .ci/test.sh -tags gosdk,slow -count=1 -timeout 60m

test-packages: ## installs the deb, a clone and the image's files on clean roots, and uses them there; needs root
	@GO="$(GO)" sh .ci/test-packages.sh

test-suites: ## the providers' own SDK test suites, directly and through a gateway; takes minutes
	@sh .ci/want.sh $(NODE)
	@$(GO) run ./test/sdktest/suites

test-agents: build ## coding agents from npm through a gateway, and what their users see of a stop; takes minutes; ONLY=codex,opencode ROWS=stop,tool SHOW=1
	@sh .ci/want.sh $(NODE)
	@$(GO) run ./test/sdktest/agents $(if $(ONLY),-only "$(ONLY)") $(if $(ROWS),-rows "$(ROWS)") $(if $(SHOW),-show)

test-mutants: ## changes conditions in the safety code, and lists the changes that no test catches; not in CI; options: COUNT=200 SEED=1 ONLY=holds,order/follower.go:96 PACKAGES=order RUN=TestName BUDGET=1m OUT=DIR
	@$(GO) run ./test/mutants $(if $(COUNT),-count "$(COUNT)") $(if $(SEED),-seed "$(SEED)") $(if $(ONLY),-only "$(ONLY)") \
		$(if $(PACKAGES),-packages "$(PACKAGES)") $(if $(RUN),-run '$(value RUN)') $(if $(BUDGET),-budget "$(BUDGET)") $(if $(OUT),-out "$(OUT)")

GOLDEN_PACKAGES = $(shell $(GO) list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | awk '/.andon\/internal\/lib\/golden/ { print $$1 }')

golden: ## rewrite the golden files, which hold the wording that tests expect; review the result with git diff
	@GO="$(GO)" IN_MEMORY=1 RAPID_SEED=1 PACKAGES="$(GOLDEN_PACKAGES)" sh .ci/test.sh -short -timeout 12m -update

docs: ## rewrite the generated pages in docs/reference
	@$(GO) test -vet=off -count=1 -run '^TestReference_' ./internal/app ./internal/app/config ./internal/cli ./internal/ops ./plan -update

screenshots: ## follow the tutorial in a browser, and retake the pictures in docs/images; PAGES=1 instead saves every page of the console in shots/
	@sh .ci/want.sh $(BROWSER)
ifdef PAGES
	@rm -rf shots && mkdir shots
	@ANDON_SHOTS="$(CURDIR)/shots" $(GO) test -vet=off -tags slow -count=1 -timeout 30m -run 'InTheBrowser|RowsStay|ThePageLooksOld' ./internal/app
	@ls shots | wc -l | sed 's/$$/ pictures in shots/'
else
	@$(GO) test -vet=off -tags slow -count=1 -timeout 20m -run '^TestTutorial_WorksAsWritten$$' ./internal/app -update
endif

lint: ## staticcheck over code and tests, of the version in tools/go.mod; takes minutes the first time
	@$(GO) tool -modfile=tools/go.mod staticcheck -tags gosdk,slow,real ./...

check: ## what CI runs: formatting, vet, lint, test, test-slow, test-sdks, and a tree that stays clean
	@GO="$(GO)" sh .ci/check.sh

bench: ## the benchmarks of docs/reference/benchmarks.md, next to nginx, HAProxy and Envoy; options: ONLY=small,block QUICK=1 PROFILE=DIR PEERS=1 (also LiteLLM and Portkey) AGAINST=COMMIT (compares with an older build)
	@sh .ci/want.sh nginx=nginx-light haproxy=haproxy
	@$(GO) run ./test/bench $(if $(QUICK),-quick) $(if $(ONLY),-only "$(ONLY)") $(if $(PROFILE),-cpuprofile "$(PROFILE)") $(if $(PEERS),-peers) $(if $(filter exposed,$(PEERS)),-expose-portkey) $(if $(AGAINST),-against "$(AGAINST)")

soak: $(if $(PROGRAM),,build) ## an hour of mixed load, under which memory, goroutines, descriptors and disk have to stay flat; options: FOR=20m OUT=DIR PROGRAM=FILE (already built)
	@$(GO) run ./test/bench/soak/run $(if $(FOR),-for "$(FOR)") $(if $(OUT),-out "$(OUT)") $(if $(PROGRAM),-program "$(PROGRAM)")

fuzz: ## every fuzz target, and keeps the message and the input of each failure; options: FUZZTIME=20s ONLY=Proxy (a regular expression for names or folders) OUT=fuzz-failures
	@GO="$(GO)" FUZZTIME="$(FUZZTIME)" ONLY='$(value ONLY)' OUT="$(OUT)" sh .ci/fuzz.sh

# Earlier names of targets.
suites: test-suites
agents: test-agents
shots:
	@$(MAKE) --no-print-directory screenshots PAGES=1
