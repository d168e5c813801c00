# Build, run and test etcd in Swift. `make run`, `make test` and `make proof` do everything on a fresh Debian 12 with Swift 6.3, system
# packages included.

PREFIX ?= /usr/local
# systemd also searches /usr/local/lib.
UNITS ?= $(PREFIX)/lib/systemd/system
# `make package PROGRAMS=DIR` and `make install PROGRAMS=DIR` take programs that are there, and build none.
PROGRAMS ?=
DATA ?= ./default.etcd
SECONDS_PER_FUZZ ?= 600
# Of the simulator: `make simulate SEEDS=1-1000`, or SECONDS=600 for fresh seeds until the time is over.
SEEDS ?= 30001-30600
# Those with proxies that mirror the keys. Ten thousand take about ten minutes.
PROXY_SEEDS ?= 1-1000
ACCIDENT_SEEDS ?= 1-150
JOIN_SEEDS ?= 1-200
# `make proof` runs the first of these seeds, and `make release-check` all of them.
PROOF_SEEDS := SEEDS=30001-30150 PROXY_SEEDS=1-150 ACCIDENT_SEEDS=1-40 JOIN_SEEDS=1-50
SECONDS ?=
MINUTES ?= 1
# `make chaos CHAOS='--seed 7'` repeats a seed.
CHAOS ?= --minutes 10
# `make test ONLY=watch`: only the tests whose names contain this word are built and run.
ONLY ?=
# `make release-check STAGES='lint crashes'` runs only these stages.
STAGES ?=
PYTHON := /usr/bin/python3
# Builds that no change to this repository affects, shared by all clones: earlier releases, and the client library's dependencies.
CACHE := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/etcd-swift

# The programs and their tests need none of the packages on which the client library depends.
SWIFT := WITHOUT_CLIENT=1 swift
CHECKED := --explicit-target-dependency-import-check error
# Without debug information, which costs a tenth of the build: the programs are stripped, and profiles need only the symbols.
RELEASE := -c release $(CHECKED) --static-swift-stdlib -debug-info-format none
# Debug information costs a third of the build, and a failure shows logs and values instead. SwiftPM needs the index to find the tests.
DEBUG := $(CHECKED) -debug-info-format none
RELEASE_TARGETS := etcd etcdctl etcdutl
DEBUG_PROGRAMS := .build/debug
SIMULATE := Tests/Simulate/run.sh --built
UNIT_LOG := .build/unit.log
UNIT_TARGETS := $(if $(ONLY),$(shell Tests/Support/targets.sh '$(ONLY)'))
DEBUG_TARGETS := ONLY_TARGETS='$(if $(ONLY),$(if $(filter-out unit,$(MAKECMDGOALS)),etcd etcdctl etcdutl,Base) $(UNIT_TARGETS))'
# SwiftPM asks for batch mode, which Package.swift overrides, and the compiler says so twice for every module.
QUIET := sed -u -e '/ignoring .-enable-batch-mode/d' -e '/Incremental compilation has been disabled/d'
PROTOS := Sources/Common/Wire/Protos
# The package that tests the client library.
CLIENT := Tests/ClientLibrary
CLIENT_PRODUCTS := $(CACHE)/client/debug
# With a cached build plan, SwiftPM would miss a file that is added to the library. STRICT_ETCD_BUILD makes its warnings errors.
CLIENT_BUILD := STRICT_ETCD_BUILD=1 swift build --package-path $(CLIENT) --scratch-path "$(CACHE)/client" -debug-info-format none \
	--disable-build-manifest-caching

LIBRARIES := libssl-dev libcurl4-openssl-dev libevent-dev liblmdb-dev libyaml-dev libcrypt-dev zlib1g-dev libexpat1-dev pkg-config binutils
PACKAGERS := dpkg-dev patchelf curl ca-certificates binutils
# The originals and independent clients that tests compare with.
PEERS := etcd-server etcd-client golang-etcd-server-dev nghttp2-client nghttp2-proxy python3-grpcio python3-protobuf \
	protobuf-compiler python3-etcd3gw python3-etcd golang-cfssl etcd-discovery dnsmasq-base iproute2 curl strace prometheus zsh \
	fish google-perftools python3-cryptography python3-yaml debootstrap chromium chromium-driver python3-selenium valgrind \
	haproxy nftables python3-pip $(PACKAGERS)
# Debian 12 has no ruff. Unless one is on the PATH, this release is installed from PyPI.
RUFF_RELEASE := 0.17.8
OWN_RUFF := .build-ruff/$(RUFF_RELEASE)/bin/ruff
RUFF := $(or $(shell command -v ruff),$(OWN_RUFF))

# $(call beside,FIRST,SECOND) runs two commands at the same time, and fails if either fails. The output of SECOND waits until FIRST has
# passed, so a failure is always at the end.
beside = bash -o pipefail -c '{ $(2); } 2>&1 | { $(1) < /dev/null && cat; }'
MAKEFLAGS += --no-print-directory

.PHONY: run cluster build debug test proof unit conformance simulate mutants crash bench fuzz messages format lint lint-scripts
.PHONY: install package clean libraries peers peer-packages proof-inputs chaos sanitize budgets release-check client client-build
.PHONY: proof-build simulators release-status

run: build
	@echo
	@echo "etcd keeps its data in $(DATA) and listens on http://127.0.0.1:2379. In another terminal:"
	@echo "  bin/etcdctl put greeting hello"
	@echo "  bin/etcdctl get greeting"
	@echo "  bin/etcdctl endpoint status"
	@echo "Ctrl-C stops it; the next \`make run\` finds the data again."
	@echo
	bin/etcd --data-dir $(DATA)

build: libraries
	ONLY_TARGETS='$(RELEASE_TARGETS)' $(SWIFT) build $(RELEASE)
	@mkdir -p bin
	@for program in etcd etcdctl etcdutl; do \
	  strip -o bin/$$program.new .build/release/$$program && mv -f bin/$$program.new bin/$$program; done
	@ls -l bin

# The verdict on a change: style, unit tests, and the programs beside the originals. One debug build serves both kinds of tests: its
# checks of bounds and overflows are worth having there.
test: libraries peer-packages
	+$(call beside,$(MAKE) debug,nice $(MAKE) peers $(if $(ONLY),,lint))
	$(MAKE) --assume-old=debug unit conformance

# What takes long: the release build, cost ceilings, series of crashes and losses, the simulator. The simulator uses the CPU time that
# the scenarios leave.
proof: proof-build
	+$(call beside,$(MAKE) proof-inputs && $(PYTHON) Tests/Conformance/run.py --proof,nice $(MAKE) --assume-old=simulators simulate $(PROOF_SEEDS))

# Each of these builds leaves a core idle at times.
proof-build: libraries peers
	+$(call beside,$(MAKE) build RELEASE_TARGETS="$(RELEASE_TARGETS) Simulator JoinSimulator",$(MAKE) client-build)

# The client library for Swift, against the programs in bin/ and Go etcd.
client: peers build client-build
	$(PYTHON) Tests/Conformance/run.py --client $(if $(ONLY),-k '$(ONLY)')

# The tests run copies, because another clone may build in the cache meanwhile.
client-build:
	@mkdir -p "$(CACHE)" .build-client
	{ flock 9 && $(CLIENT_BUILD) --build-tests && \
	  cp -f "$(CLIENT_PRODUCTS)/client-libraryPackageTests.xctest" "$(CLIENT_PRODUCTS)/example" "$(CLIENT_PRODUCTS)/worker" \
	    "$(CLIENT_PRODUCTS)/traced" .build-client; } 9> "$(CACHE)/client.lock"

# What the comparisons of `make proof` install or start, beside the programs in bin/.
proof-inputs:
	$(call installed,lintian)
	$(PYTHON) Tests/Conformance/operations/packages.py --prepare
	$(PYTHON) Tests/Conformance/versions/upgrades.py build

# Three members on this machine, from configs/cluster, and a readonly proxy in front; Ctrl-C stops them.
cluster: build
	@bash configs/cluster/start.sh

lint: lint-scripts
	$(SWIFT) format lint --strict --recursive --parallel Package.swift Sources Tests

# Every Python and shell file, but the older ones that ruff.toml and Tests/Lint/shell.sh name.
lint-scripts: $(RUFF)
	$(RUFF) check --quiet --no-cache
	$(call installed,shellcheck)
	Tests/Lint/shell.sh

$(OWN_RUFF):
	$(call installed,python3-venv)
	$(PYTHON) -m venv .build-ruff/$(RUFF_RELEASE)
	$(@D)/python -m pip install --quiet --only-binary :all: ruff==$(RUFF_RELEASE)

debug: libraries
	$(DEBUG_TARGETS) bash -o pipefail -c "$(SWIFT) build $(DEBUG) --build-tests 2>&1 | $(QUIET)"

# The log has thousands of lines. This prints the skipped tests, or after a failure the end of the log and the failed tests.
unit: debug
ifneq ($(if $(ONLY),$(UNIT_TARGETS),all),)
	$(DEBUG_PROGRAMS)/etcd-swiftPackageTests.xctest --testing-library swift-testing $(if $(ONLY),--filter '(?i)$(ONLY)') > $(UNIT_LOG) 2>&1 || \
	  { tail -n 100 $(UNIT_LOG); grep -a -A 3 '✘' $(UNIT_LOG); exit 1; }
	@grep -a -e '➜' -e 'Test run with' $(UNIT_LOG)
else
	@echo 'No unit test has "$(ONLY)" in its name.'; $(if $(filter conformance,$(MAKECMDGOALS)),,false)
endif

conformance: debug
	SWIFT_ETCD=$(CURDIR)/$(DEBUG_PROGRAMS)/etcd SWIFT_ETCDCTL=$(CURDIR)/$(DEBUG_PROGRAMS)/etcdctl \
	  $(PYTHON) Tests/Conformance/run.py $(if $(ONLY),-k '$(ONLY)') $(if $(and $(UNIT_TARGETS),$(filter unit,$(MAKECMDGOALS))),--allow-empty)

# Whole clusters in simulated time, under faults; a failing seed prints how to see it again. A simulator has one thread.
simulate: simulators
	$(call beside,$(SIMULATE) $(if $(SECONDS),--seconds $(SECONDS),--seeds $(SEEDS)) --minutes $(MINUTES) && \
	  SIMULATOR=simulate-join $(SIMULATE) --seeds $(JOIN_SEEDS),\
	  $(SIMULATE) --scenes --seeds 1-40 --minutes 2 && $(SIMULATE) --proxies 3 --seeds $(PROXY_SEEDS) --minutes 0.5 && \
	  $(SIMULATE) --accidents --proxies 1 --seeds $(ACCIDENT_SEEDS) --minutes 2)

simulators: libraries
	ONLY_TARGETS='Simulator JoinSimulator' $(SWIFT) build $(RELEASE)

# Every mistake of Tests/Simulate/Mutations must be found by the simulator, and nothing without them.
mutants: libraries
	Tests/Simulate/mutants.sh

# 1,000 kills on five members in turn. Every restart reads the whole log, so the cost for one member grows quadratically.
crash: build
	set -e; for seed in 1 2 3 4 5; do $(PYTHON) Tests/Conformance/storage/crashes.py 200 $$seed; done

# Random configurations under random faults, on real processes; see docs/chaos.md.
chaos: build peers
	$(PYTHON) Tests/Conformance/versions/upgrades.py build
	$(PYTHON) Tests/Conformance/chaos/chaos.py $(CHAOS)

sanitize: build peers
	$(PYTHON) Tests/Conformance/versions/upgrades.py build
	Tests/Sanitize/run.sh address
	Tests/Sanitize/run.sh thread

# CI's tests, and everything that CI has no time for. It takes hours on an otherwise idle machine, and continues where it was interrupted.
release-check:
	@$(PYTHON) Tests/ReleaseCheck/release_check.py $(STAGES)

release-status:
	@$(PYTHON) Tests/ReleaseCheck/release_check.py --status

bench: budgets
	$(PYTHON) Tests/Benchmarks/bench.py

# The bounds on time in the conformance tests, which hold only on an otherwise idle machine.
budgets: build peers
	$(PYTHON) Tests/Conformance/run.py --budgets

fuzz: build
	Tests/Fuzz/run.sh $(SECONDS_PER_FUZZ)
	$(PYTHON) Tests/Conformance/clients/live_fuzzing.py --seconds $(SECONDS_PER_FUZZ)

# protoc reads the schema, and our plugin writes the code.
messages:
	$(call installed,protobuf-compiler)
	$(SWIFT) build $(DEBUG) --product wiregen
	protoc -I $(PROTOS) --plugin=protoc-gen-wire=$(DEBUG_PROGRAMS)/wiregen --wire_out=Sources/Common/Wire/Generated $(PROTOS)/*.proto
	$(CLIENT_BUILD) --product protoc-gen-swift
	protoc -I $(PROTOS) --plugin="$(CLIENT_PRODUCTS)/protoc-gen-swift" --swift_opt=UseAccessLevelOnImports=true \
	  --swift_out=Sources/Common/EtcdClient/Generated $(PROTOS)/auth.proto $(PROTOS)/kv.proto $(PROTOS)/rpc_*.proto

format:
	$(SWIFT) format --in-place --recursive --parallel Package.swift Sources Tests

install: $(if $(PROGRAMS),,build)
	PROGRAMS='$(PROGRAMS)' packaging/install.sh '$(DESTDIR)' '$(PREFIX)' '$(UNITS)'

# A Debian package, an archive whose programs need only the C library, an OCI image and the Helm chart, in dist/.
package: $(if $(PROGRAMS),,build)
	$(call installed,$(PACKAGERS))
	PROGRAMS='$(PROGRAMS)' packaging/package.sh

clean:
	rm -rf .build .build-fuzz .build-ruff .build-mutants .build-address .build-thread .build-client $(CLIENT)/.build bin dist

# Installs what is missing, and nothing else; needs root or sudo only then. The policy file keeps Debian from
# starting an etcd of its own on the ports that `make run` uses.
define installed
	@missing=""; for package in $(1); do \
	  dpkg-query -W -f '$${Status}' $$package 2>/dev/null | grep -q 'ok installed' || missing="$$missing $$package"; done; \
	if [ -n "$$missing" ]; then echo "installing$$missing"; sudo=""; [ "$$(id -u)" = 0 ] || sudo=sudo; \
	  policy=/usr/sbin/policy-rc.d; made=""; \
	  [ -e $$policy ] || { printf '#!/bin/sh\nexit 101\n' | $$sudo tee $$policy >/dev/null; $$sudo chmod 755 $$policy; made=1; }; \
	  $$sudo apt-get update -qq && \
	  DEBIAN_FRONTEND=noninteractive $$sudo apt-get install -y -qq -o DPkg::Lock::Timeout=300 --no-install-recommends$$missing >/dev/null; code=$$?; \
	  [ -z "$$made" ] || $$sudo rm -f $$policy; exit $$code; fi
endef

libraries:
	$(call installed,$(LIBRARIES))

peer-packages:
	$(call installed,$(PEERS))

peers: peer-packages
	@$(PYTHON) Tests/Conformance/support/originals.py
