# The commands of this project. `make` lists them.
BIN := bin/certbook
FLEET := cmd/certbook-fleet
FUZZTIME ?= 10m
PREFIX ?= /usr/local
IMAGE ?= certbook
DOCKER ?= docker
BINDIR = $(DESTDIR)$(patsubst ~/%,$(HOME)/%,$(PREFIX))/bin

.DEFAULT_GOAL := help
.PHONY: help build build-fleet install image demo fleet-demo test test-all test-parts test-setup test-selected compat race race-engine bench bench-compare size fuzz report-test pictures lint schemas clean dist dist-test lab-up lab-down lab-reset e2e e2e-fleet e2e-light e2e-all e2e-versions faults search security mutants

help: ## list the commands
	@sed -n 's/^\([a-z0-9-]*\):.*## /  make \1\t/p' $(MAKEFILE_LIST) | expand -t 18

# The go command records no commit with -buildvcs=false. A source archive has no .git, and contains its commit.
COMMIT = $(shell test -e .git && git describe --always --dirty --abbrev=40 --exclude='*' 2>/dev/null)
LDFLAGS_GO = -w -X certbook/engine/release.described=$(COMMIT)

PARTS = go tool nm -size $(BIN) | awk -f lab/size.awk | sort -rn | head -n

# The linker drops the debug information, so the compiler need not make it. make test has the same flags, and so it
# can use the packages that were compiled here.
build: ## build bin/certbook, one static file, and print its size and its largest parts
	CGO_ENABLED=0 go build -trimpath -gcflags=all=-dwarf=false -ldflags='$(LDFLAGS_GO)' -o $(BIN) ./cmd/certbook
	@printf '%7d KiB, mostly:\n' $$(($$(wc -c <$(BIN)) / 1024))
	@$(PARTS) 4

build-fleet: ## build bin/certbook-fleet, for rollouts with several controllers
	CGO_ENABLED=0 go build -C $(FLEET) -trimpath -ldflags='$(LDFLAGS_GO)' -o '$(CURDIR)/bin/certbook-fleet' .

# sudo may not have Go in its PATH: then it installs what 'make build' has left.
install: $(if $(shell command -v go),build) ## build, and copy the program to PREFIX/bin (/usr/local), below DESTDIR
	@test -x $(BIN) || { echo "go is not in the PATH; run 'make build' first, without sudo" >&2; exit 1; }
	mkdir -p '$(BINDIR)'
	install -m 0755 $(BIN) '$(BINDIR)/certbook'

# These are the places of the trusted CAs on Debian, RHEL, SUSE and macOS.
CA_BUNDLE ?= $(firstword $(wildcard /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem /etc/ssl/cert.pem))
IMAGE_ROOT = $(CURDIR)/bin/image/root
BUILD_FOR_IMAGE = -trimpath -ldflags='-s $(LDFLAGS_GO)' -o '$(IMAGE_ROOT)/usr/local/bin/'

image: ## build a container image with both programs, without pulling anything; IMAGE=NAME:TAG
	@test -f '$(CA_BUNDLE)' || { echo "no file with trusted CAs was found; name one with CA_BUNDLE=FILE" >&2; exit 1; }
	rm -rf bin/image
	CGO_ENABLED=0 GOOS=linux go build $(BUILD_FOR_IMAGE) ./cmd/certbook
	CGO_ENABLED=0 GOOS=linux go build -C $(FLEET) $(BUILD_FOR_IMAGE) .
	cd '$(IMAGE_ROOT)' && mkdir -p etc/ssl/certs home/certbook tmp work
	cp '$(CA_BUNDLE)' '$(IMAGE_ROOT)/etc/ssl/certs/ca-certificates.crt'
	cd '$(IMAGE_ROOT)' && chmod -R u=rwX,go=rX . && chmod 1777 tmp
	cp cmd/dist/Dockerfile bin/image
	$(DOCKER) build -t '$(IMAGE)' bin/image

size: build ## print what takes up space in bin/certbook, by module
	@$(PARTS) 20

demo: build ## renew a sandbox of three masters; needs only Go
	$(BIN) demo

fleet-demo: build build-fleet ## renew sandboxes at two sites through Temporal; needs temporal or micromamba. TRY=1 to type the commands yourself
	go build -o bin/fleet-demo ./lab/temporal/demo
	bin/fleet-demo $(if $(TRY),-try) bin

test: ## run the quick tests; needs only Go and openssl. RACE=1 adds the race detector
	@RACE=$(RACE) sh lab/test.sh quick

test-all: ## install what the other tests need, such as real kubeadm and sshd, and run all tests; as root on Debian. PART=NAME for one part
	@sh lab/test.sh all '$(PART)'

test-parts: ## list the parts of test-all
	@sh lab/test.sh parts

test-setup: ## only install what test-all needs
	@sh lab/test.sh setup

test-selected: ## run the full tests that CI runs, which are listed in lab/ci-tests.txt; as root on Debian
	@sh lab/test.sh selected

compat: ## check the manual of the newest release, and the stored data of the oldest and the newest; ALL=1 for every release, RUN=TestName for one test, SHORT=1 for the part that CI runs
	@sh lab/test.sh compat -parallel 6 $(if $(RUN),-run '$(RUN)') $(if $(ALL)$(RUN),-every-release)

race-engine: ## run the quick tests of engine and the packages below it with the race detector; needs gcc
	@sh lab/test.sh race-engine

race: ## run the command line's tests with the race detector, which make test-all does not
	go test -tags full -race -count=1 -timeout 90m -p 2 ./cmd/internal/cli ./cmd/acceptance/...

bench: ## compare the speed of a check and of the engine with other tools; as root. HOSTS=500,1000 for more hosts
	go run ./lab/kubeadm/build >/dev/null
	go test -tags bench -count=1 -timeout 120m ./lab/bench -v $(if $(RUN),-run '$(RUN)')
	go test -C $(FLEET) -tags full,bench -count=1 -timeout 60m -v -run '$(or $(RUN),^TestCostOfRollouts$$)' .

bench-compare: ## compare the Go benchmarks with those of another commit; BASE=origin/main
	@sh lab/bench-compare.sh

fuzz: ## fuzz the parsers of documents, answers of hosts, and logs, each for FUZZTIME (10m)
	@FUZZTIME=$(FUZZTIME) sh lab/fuzz.sh

report-test: ## open the pages of 'certbook report' in Chromium, and save screenshots in bin/pages
	@sh lab/browser.sh

pictures: build ## record a run on the sandbox and take a screenshot of its report, into docs/pictures; as root on Debian
	@sh lab/pictures/make.sh

security: ## run all known attacks, fuzz the parsers of documents, and check dependencies for vulnerabilities; SHORT=1 for the attacks only, VULNCHECK=off without a network
	@SHORT=$(SHORT) sh lab/security.sh

lint: ## gofmt, go vet, golangci-lint, shellcheck, built-in playbooks, generated schemas, builds for other systems; SHORT=1 for the part that CI runs
	@sh lab/lint.sh

lab-up: ## start a real cluster of three masters; as root on Debian
	go run ./lab up

lab-reset: ## restore its state after lab-up
	go run ./lab reset

lab-down: ## remove it
	go run ./lab down

faults: ## interrupt a renewal at every point, and check what it leaves behind
	@sh lab/faults.sh

search: ## run random sequences of commands on sandboxes, and check that none makes a cluster worse; COUNT=300 FIRST=1, or REPLAY='...'
	go test -tags full -count=1 -timeout 0 -parallel $$((2 * $$(nproc))) -v -run '^TestSearch$$' ./lab/sequences -seeds $(or $(COUNT),300) -first $(or $(FIRST),1) \
		-restarts $(or $(RESTARTS),80) -replay '$(REPLAY)' -program '$(abspath $(PROGRAM))' -counts '$(CURDIR)/.e2e/counts.txt'

# These scenarios catch most in a quarter of an hour.
SHORT_SCENARIOS := ^Test(RandomDamage|Repair|RotateOneMaster|Versions)$$

e2e: ## run the short scenarios on the lab; RUN=TestName for another one, SHORT=1 for the renewal and the repair that CI runs
ifdef SHORT
	@sh lab/test.sh e2e $(if $(RUN),-run '$(RUN)')
else
	go test -count=1 -timeout 75m -v ./lab/e2e -tags e2e -short -run '$(or $(RUN),$(SHORT_SCENARIOS))'
endif

e2e-fleet: ## kill and freeze workers and the Temporal server during rollouts on sandboxes; needs no lab
	go test -C $(FLEET) -tags full,e2e -count=1 -timeout 60m -v -run '$(or $(RUN),^TestFault)' .

e2e-light: ## run the scenarios on light hosts; needs root, but no lab
	go test -tags e2e -count=1 -timeout 120m -v $(if $(RUN),-run '$(RUN)') ./lab/light

# The scenarios of one part, as the alternatives of a regular expression.
PART_SCENARIOS = $(shell awk -v part='$(PART)' '$$1 == part { print $$2 }' lab/e2e/parts.txt | paste -sd'|' -)
PART_PATTERN = ^($(or $(PART_SCENARIOS),$(error lab/e2e/parts.txt has no part $(PART))))$$

# CI runs only some of these. Here they run whole, unless only some scenarios are asked for.
SHORTENED_IN_CI = $(if $(PART)$(RUN),,lint test-all)

e2e-all: $(SHORTENED_IN_CI) $(if $(PART),,e2e-fleet e2e-light) ## run what CI leaves out, and all scenarios: timers, CAs, other topologies, faults, figures of restarts; PART=1 for a part of lab/e2e/parts.txt
	go test -tags e2e -count=1 -timeout 480m -v -run '$(if $(PART),$(PART_PATTERN),$(RUN))' ./lab/e2e

e2e-versions: ## renew, roll back and recover a cluster of each version; needs micromamba. RUN=1.20 for one
	go test -tags e2e -count=1 -timeout 180m -v -run 'TestVersions/$(RUN)' ./lab/e2e -versions

schemas: build ## regenerate the JSON Schemas, and the pages that list commands, actions, keys, variables and findings
	for k in playbook overlay steps inventory fleet secrets report; do $(BIN) schema --no-plugins $$k > schema/$$k.schema.json; done
	CERTBOOK_UPDATE=1 go test -count=1 -run 'TestActionsPage|TestCommandsPage|TestLanguagePage|TestVariablesPage|TestFindingsPage' ./lab/rules ./cmd/internal/cli
	CERTBOOK_UPDATE=1 go test -C $(FLEET) -count=1 -run TestCommandsPage .

mutants: ## make random small errors in the source, and report which of them the quick tests of the same package miss
	@sh lab/mutants.sh

dist: ## build the files of a release into dist: programs, packages, checksums; PLATFORMS=linux/amd64 for only some
	rm -rf dist
	go run ./cmd/dist dist $(PLATFORMS)

dist-test: ## build a release twice and compare; follow docs/install.md, and run the demo; as root on Debian
	sh lab/apt/install.sh rpm man-db openssh-server sudo
	go test -tags dist -count=1 -timeout 60m -v $(if $(RUN),-run '$(RUN)') ./cmd/dist

clean: ## remove what was built
	rm -rf bin dist
