# Surehook: everything a developer runs. `make` alone prints this help.
GO     ?= go
LINT_V := v2.16.0
LINT_BASE ?= f8126b0
FUZZTIME ?= 60s

.PHONY: help demo build test race lint fuzz bench proof clean

help: ## print this help
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build dist bench: export CGO_ENABLED = 0

demo: ## watch events being signed, delivered and retried
	$(GO) run ./cmd/surehook demo

build: ## build bin/surehook
	$(GO) build -trimpath -ldflags "-X github.com/surehook/surehook/internal/buildinfo.commit=$(COMMIT)" -o bin/surehook ./cmd/surehook

NFPM_V := v2.49.1
NFPM = $(shell $(GO) env GOPATH | cut -d: -f1)/bin/nfpm
DIST = dist
SDKS = python typescript
TARGETS = linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64
VERSION = $(shell sed -n 's/^const Release = "\(.*\)"$$/\1/p' internal/buildinfo/buildinfo.go)
# The go command does not find the commit in a git worktree, or with -buildvcs=false.
COMMIT = $(shell test -e .git && git rev-parse HEAD)$(if $(shell test -e .git && git status --porcelain),-dirty)

.PHONY: version
version: ## print the version of this source tree
	@echo $(VERSION)

# The binary's packages need only Go, so dist leaves out a language that is not installed.
dist: SDKS = $(if $(shell command -v python3),python) $(if $(shell command -v npm),typescript)

.PHONY: dist
dist: ## write release archives, .deb, .rpm, Python and npm packages and checksums to dist/ (installs the pinned nfpm)
	@$(GO) version -m "$(NFPM)" 2>/dev/null | grep -q 'nfpm/v2[[:space:]]$(NFPM_V)' || \
	  GOBIN="$$(dirname "$(NFPM)")" $(GO) install github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM_V)
	@echo "Client packages: $(or $(strip $(SDKS)),none)"
	@GO="$(GO)" NFPM="$(NFPM)" DIST="$(DIST)" TARGETS="$(TARGETS)" VERSION="$(VERSION)" COMMIT="$(COMMIT)" SDKS="$(SDKS)" deploy/package/dist.sh

.PHONY: sdk
sdk: ## write only the packages of SDKS (python typescript) to dist/
	@sdk/build.sh "$(DIST)" "$(VERSION)" $(SDKS)

# The test targets add no compiler flags, so they share the build cache with a plain go run or
# go test. TEST_TIER alone selects the tests: see internal/testkit/tier.go.
PACKAGES ?= ./...
TESTRUN = $(GO) run ./scripts/testrun $(if $(filter-out 0,$(PAUSES)),-pauses)
TESTFLAGS = -vet=off -count=1 -timeout 30m
# The compiler spends much of its time collecting garbage. The tests' own processes keep their setting.
TOOLFLAGS = -toolexec 'env GOGC=400'
# The tests wait about half of the time, so four packages keep two cores busy.
# The slowest start first, so that no core is idle at the end.
SLOWEST = ./engine ./internal/server/console ./store/postgres ./e2e/brokers ./e2e/operations ./internal/cli ./internal/app ./internal/server/api \
  ./internal/cli/relay ./internal/cli/operator ./internal/testkit/upgradetest ./internal/testkit/modeltest ./store/sqlite
EVERY_PACKAGE = -p 4 $(SLOWEST) ./...
RESULTS = bin/test/results

test test-rest race check-tests stress proof: export TMPDIR := $(shell scripts/test-tmpdir.sh)

test: ## the tests on SQLite, and the store and crash tests on PostgreSQL (installs it if it is missing)
	@scripts/install-test-deps.sh test
	@echo "Compiling and running the tests. Each package prints a line when it ends."
	@TEST_TIER=standard $(TESTRUN) -record $(RESULTS)/test.json -- $(TESTFLAGS) $(TOOLFLAGS) $(EVERY_PACKAGE)

# .ci/run sets STAGES.
STAGES = test race test-rest

.PHONY: test-all
test-all: ## make test, then the race run, then the tests that neither ran in full (installs their programs)
	@rm -rf $(RESULTS)
	@MAKE="$(MAKE)" RACE_RESULTS=$(if $(filter race,$(STAGES)),$(RESULTS)/race.json) scripts/stages.sh $(STAGES)

.PHONY: test-deps
test-deps: ## install the programs that make test-all needs, as root or through sudo
	@scripts/install-test-deps.sh test-all

# The crash and cluster tests in e2e check rates and limits, so nothing runs beside them.
ALONE = -alone $$($(GO) list ./e2e)

# Without RACE_RESULTS, it runs every test that make test left out.
.PHONY: test-rest
test-rest: test-deps
	@TEST_TIER=all $(TESTRUN) -record $(RESULTS)/rest.json -rest $(RESULTS)/test.json -raced '$(RACE_RESULTS)' $(ALONE) -- $(TESTFLAGS)

# Packages that PACKAGES names run whole.
ifeq ($(PACKAGES),./...)
RACED = -concurrent '$(or $(shell GO="$(GO)" scripts/raced.sh $(SLOWEST) ./...),$(error scripts/raced.sh listed no packages))' --
else
RACED = -- $(PACKAGES)
endif
# Race reports need no debugging information. SQLite itself is generated code that is very slow
# with the detector's checks. Its driver keeps them.
RACEFLAGS = -race -gcflags='all=-dwarf=false' -gcflags='github.com/ncruces/go-sqlite3-wasm/...=-dwarf=false -race=false'

# Some tests run their own binary as a command, and each exit would wait a second.
race: export GORACE = atexit_sleep_ms=0
race: test-deps ## the tests that have concurrency, or all tests of PACKAGES, under the race detector
	@TEST_TIER=all $(TESTRUN) -record $(RESULTS)/race.json $(RACED) $(TESTFLAGS) $(TOOLFLAGS) -p 3 $(RACEFLAGS)

# The changes since the upstream branch, or since main if there is none.
BASE ?= $(shell git merge-base HEAD '@{upstream}' 2>/dev/null || git merge-base HEAD main 2>/dev/null || echo HEAD)

.PHONY: check check-tests
check: ## vet, lint and go test for the packages changed since BASE, and their importers
	@packages=$$($(GO) run ./scripts/affected '$(BASE)') || exit; \
	if [ -z "$$packages" ]; then echo "No changes since $(BASE). To check the last commit, run: make check BASE=HEAD~1"; exit; fi; \
	MAKE="$(MAKE)" PACKAGES="$$(echo $$packages)" scripts/stages.sh vet vet-changed-platforms lint-new check-tests

check-tests:
	@$(TESTRUN) -- -vet=off -p 4 $(PACKAGES)

STRESS_TIME ?= 5m

.PHONY: stress
stress: PAUSES = 1
stress: ## repeat the tests changed since BASE for STRESS_TIME (5m), while their processes are paused at random
	@mkdir -p $(RESULTS)
	@$(GO) run ./scripts/affected -tests '$(BASE)' >$(RESULTS)/changed.txt
	@if [ ! -s $(RESULTS)/changed.txt ]; then echo "No test changed since $(BASE). For the last commit, run: make stress BASE=HEAD~1"; exit; fi; \
	awk '{ print $$1 ": " NF - 1 " changed" }' $(RESULTS)/changed.txt; \
	scripts/install-test-deps.sh test && \
	TEST_TIER=all $(TESTRUN) -repeat $(RESULTS)/changed.txt -for '$(STRESS_TIME)' $(ALONE) -- $(TESTFLAGS)

# The analyzers spend much of their time collecting garbage.
vet vet-platforms lint lint-new: export GOGC = 300

.PHONY: vet vet-platforms vet-changed-platforms
vet:
	$(GO) vet $(PACKAGES)
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "not formatted:"; gofmt -l $$(git ls-files '*.go'); exit 1; }

# vet needs only the types of each dependency, so they are compiled without optimization.
vet-platforms: ## vet for macOS and Windows
	GOOS=darwin GOARCH=arm64 $(GO) vet -gcflags='all=-N -l' $(PACKAGES)
	GOOS=windows GOARCH=amd64 $(GO) vet -gcflags='all=-N -l' $(PACKAGES)

# A BASE that this clone lacks, as after a forced push, counts as a change.
vet-changed-platforms:
	@if changed=$$($(GO) run ./scripts/affected -platforms '$(BASE)') && [ -z "$$changed" ]; then \
	  echo "No platform code changed since $(BASE)."; \
	else \
	  $(MAKE) --no-print-directory vet-platforms; \
	fi

.PHONY: test-install
test-install: ## run the image, Compose files, Helm chart and .deb in Podman, and test PostgreSQL 16 to 18 and MySQL (needs root)
	@scripts/install-test-deps.sh test-install
	PATH="$$PATH:$(CURDIR)/bin/tools:/usr/sbin" TEST_TIER=install $(GO) test -count=1 -timeout 90m ./deploy/installtest

SLOWEST_IN_PROOF = ./internal/testkit/modeltest ./store/postgres ./examples/profiles ./engine

proof: test-deps ## the crash tests, and then all other tests, with full workloads and seed ranges
	TEST_TIER=proof $(GO) test -count=1 -timeout 60m -v ./e2e
	TEST_TIER=proof $(GO) test -vet=off -count=1 -timeout 120m -p 4 $(SLOWEST_IN_PROOF) $$($(GO) list ./... | grep -v '/e2e$$')

# With the flags of the measured binary, the benchmark shares its compiled packages.
bench: ## measure the README's figures, each beside the limit (about 9 minutes)
	GOFLAGS=-trimpath $(GO) run ./bench headline

fuzz: ## fuzz every parser, FUZZTIME (60s) each
	@for t in $$($(GO) list ./... ); do \
	  for f in $$($(GO) test -list '^Fuzz' $$t | grep '^Fuzz'); do \
	    echo "== $$t $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$t || exit 1; \
	  done; done

LINT = $(shell $(GO) env GOPATH | cut -d: -f1)/bin/golangci-lint

.PHONY: lint-new lint-install
lint-install:
	@"$(LINT)" version 2>/dev/null | grep -qF "version $(LINT_V:v%=%) " || \
	  GOBIN="$$(dirname "$(LINT)")" $(GO) install -ldflags=-w github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(LINT_V)

lint: lint-install ## lint all code (installs the pinned golangci-lint)
	"$(LINT)" run ./...

lint-new: lint-install ## lint the code added since LINT_BASE, tests included
	@if git cat-file -e '$(LINT_BASE)^{commit}' 2>/dev/null; then \
	  set -x; "$(LINT)" run --allow-serial-runners --new-from-rev $(LINT_BASE) $(PACKAGES) && scripts/lint-scripts.sh $(LINT_BASE); \
	else \
	  echo "lint-new needs commit $(LINT_BASE): run 'git fetch --unshallow', or set LINT_BASE"; exit 1; \
	fi

.PHONY: docs
docs: ## regenerate the reference tables in docs/
	SUREHOOK_UPDATE_DOCS=1 TEST_TIER=all $(GO) test -count=1 -p 1 -run 'AreDocumented$$' ./internal/... ./deploy

.PHONY: screenshots
screenshots: ## regenerate the manual's screenshots
	TEST_TIER=all $(GO) test -count=1 -run '^TestBrowserManualScreenshots$$' ./internal/server/console
	cp artifacts/console/manual/*.png docs/

clean: ## remove build output
	rm -rf bin dist artifacts
