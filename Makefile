# Build, run and test etcd in Swift. `make demo` and `make test` do everything on a fresh Debian 12 with Swift 6.3, system packages
# included. HACKING.md describes the targets.

PREFIX ?= /usr/local
# systemd also searches /usr/local/lib.
UNITS ?= $(PREFIX)/lib/systemd/system
# `make package PROGRAMS=DIR` and `make install PROGRAMS=DIR` take programs that are there, and build none.
PROGRAMS ?=
# `make package ARM64=1` also cross-compiles for arm64.
ARM64 ?=
# `make build OPTIMIZED=1` builds the programs as `make package` does, with a profile. That takes nearly twice as long.
OPTIMIZED ?= $(filter package,$(MAKECMDGOALS))
BUILT := $(if $(OPTIMIZED),.build-optimized/programs,.build/release)
DATA ?= ./default.etcd
SECONDS_PER_FUZZ ?= 600
# Of the simulator: `make simulate SEEDS=1-1000`, or SECONDS=600 for fresh seeds until the time is over.
SEEDS ?= 1-600
# Those with three proxies.
PROXY_SEEDS ?= 1001-1200
SCENE_SEEDS ?= 1-80
ACCIDENT_SEEDS ?= 1-150
RESTORE_SEEDS ?= 1-150
DISCOVERY_SEEDS ?= 1-300
JOIN_SEEDS ?= 1-60
SECRET_SEEDS ?= 1-60
OUTAGE_SEEDS ?= 1-200
# `make proof` runs the first of these seeds, and `make soak` all of them.
PROOF_SEEDS := SEEDS=1-80 PROXY_SEEDS=1001-1024 SCENE_SEEDS=1-20 ACCIDENT_SEEDS=1-16 RESTORE_SEEDS=1-16 DISCOVERY_SEEDS=1-40 JOIN_SEEDS=1-15 \
  SECRET_SEEDS=1-6 OUTAGE_SEEDS=1-16
SECONDS ?=
# How long `make soak` runs. For `make simulate`, the simulated time of each seed.
MINUTES ?=
# `make soak SUBJECT=proxies` runs only the stages of this subject.
SUBJECT ?=
# `make chaos CHAOS='--seed 7'` repeats a seed.
CHAOS ?= --minutes 10
# `make test ONLY=watch`: only the tests whose names contain this word are built and run.
ONLY ?=
# `make release-check STAGES='proof upgrade'` runs only these stages.
STAGES ?=
# `make test MEANWHILE=build` makes this target with the CPU time that the tests leave.
MEANWHILE ?=
PYTHON := /usr/bin/python3
REQUIRE := @packaging/dependencies.sh
ORIGINALS := $(PYTHON) Tests/Conformance/support/originals.py
# What no change to this repository affects, shared by all clones: test servers, the last release, and the client library's dependencies.
CACHE := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/etcd-swift

# The programs and their tests need none of the packages on which the client library depends.
SWIFT := WITHOUT_CLIENT=1 swift
# Package.swift must not make warnings errors: in a dependency, a newer compiler's warning would fail the application's build.
STRICT := -Xswiftc -warnings-as-errors
CHECKED := --explicit-target-dependency-import-check error $(STRICT)
# Without debug information, which costs a tenth of the build: the programs are stripped, and profiles need only the symbols.
RELEASE := -c release $(CHECKED) --static-swift-stdlib -debug-info-format none
# Debug information costs a third of the build, and a failure shows logs and values instead. SwiftPM needs the index to find the tests.
# Compiling a module as one unit takes a third less CPU time than compiling its files in batches.
DEBUG := $(CHECKED) -debug-info-format none $(addprefix -Xswiftc ,-whole-module-optimization -num-threads 2 -no-emit-module-separately-wmo \
	-Xfrontend -enable-single-module-llvm-emission -index-ignore-system-modules -index-ignore-clang-modules)
RELEASE_TARGETS := etcd etcdctl etcdutl
DEBUG_PROGRAMS := .build/debug
SIMULATE := Tests/Simulate/run.sh --built
UNIT_LOG := .build/unit.log
UNIT_TARGETS := $(if $(ONLY),$(shell Tests/Support/targets.sh '$(ONLY)'))
# The simulator runs only in a release build.
TEST_TARGETS := etcd etcdctl etcdutl WireGenerator Fuzzer $(shell Tests/Support/targets.sh)
DEBUG_TARGETS := ONLY_TARGETS='$(if $(ONLY),$(if $(filter-out unit,$(MAKECMDGOALS)),etcd etcdctl etcdutl,Base) $(UNIT_TARGETS),$(TEST_TARGETS))'
# SwiftPM asks for batch mode, which DEBUG overrides, and the compiler says so twice for every module.
QUIET := sed -u -e '/ignoring .-enable-batch-mode/d' -e '/Incremental compilation has been disabled/d'
PROTOS := Sources/Common/Wire/Protos
# The package that tests the client library.
CLIENT := Tests/ClientLibrary
CLIENT_PRODUCTS := $(CACHE)/client/debug
# With a cached build plan, SwiftPM would miss a file that is added to the library.
CLIENT_BUILD := swift build $(STRICT) --package-path $(CLIENT) --scratch-path "$(CACHE)/client" -debug-info-format none \
	--disable-build-manifest-caching

# Debian 12 has no ruff. Unless one is on the PATH, this release is installed from PyPI.
RUFF_RELEASE := 0.17.8
OWN_RUFF := .build-ruff/$(RUFF_RELEASE)/bin/ruff
RUFF := $(or $(shell command -v ruff),$(OWN_RUFF))
MKDOCS := .build-docs/venv/bin/mkdocs

# $(call beside,FIRST,SECOND) runs two commands at the same time, and fails if either fails. The output of SECOND waits until FIRST has
# passed, so a failure is always at the end.
beside = bash -o pipefail -c '{ $(2); } 2>&1 | { $(1) < /dev/null && cat; }'
MAKEFLAGS += --no-print-directory

.PHONY: run cluster build debug test proof unit conformance simulate mutants crash bench fuzz messages format lint lint-scripts docs
.PHONY: install package clean libraries peers peer-packages proof-inputs chaos sanitize budgets release-check client client-build
.PHONY: static arm64 proof-build simulators release-status demo demo-build soak test-packages go-etcd last-release

run: build
	@echo
	@echo "etcd keeps its data in $(DATA) and listens on http://127.0.0.1:2379. In another terminal:"
	@echo "  bin/etcdctl put greeting hello"
	@echo "  bin/etcdctl get greeting"
	@echo "  bin/etcdctl endpoint status"
	@echo "Ctrl-C stops it; the next \`make run\` finds the data again."
	@echo
	bin/etcd --data-dir $(DATA)

# Succeeds if no source has changed since bin/ was built. The directories count too, because their times show a deleted file.
IS_BIN_CURRENT := [ -x bin/etcd -a -x bin/etcdctl ] && [ -z "$$(find Package.swift Sources -newer bin/etcd -print -quit)" ]

demo:
	@$(IS_BIN_CURRENT) || $(MAKE) demo-build
	@exec bash configs/cluster/demo.sh "$$($(IS_BIN_CURRENT) && echo bin || echo $(DEBUG_PROGRAMS))"

# It has the flags of `make debug`, so that `make test` compiles none of these modules again.
demo-build: libraries
	@echo "bin/ is missing or outdated, so the demo uses a debug build. The first one takes a few minutes."
	@ONLY_TARGETS='etcd etcdctl' bash -o pipefail -c "$(SWIFT) build $(DEBUG) 2>&1 | $(QUIET)"

build: libraries
ifeq ($(OPTIMIZED),)
	ONLY_TARGETS='$(RELEASE_TARGETS)' $(SWIFT) build $(RELEASE)
else
	$(REQUIRE) training
	packaging/optimized/build.sh
endif
	@mkdir -p bin
	@for program in etcd etcdctl etcdutl; do \
	  strip -o bin/$$program.new $(BUILT)/$$program && mv -f bin/$$program.new bin/$$program; done
	@ls -l bin

# The verdict on a change: lint, unit tests, the API beside Go etcd, and the main path. One debug build serves all of these tests: its
# checks of bounds and overflows are worth having there.
test: test-packages
	+$(call beside,$(MAKE) debug,nice $(MAKE) go-etcd $(if $(ONLY),,lint))
	+$(call beside,$(MAKE) --assume-old=debug --assume-old=go-etcd unit conformance,$(if $(MEANWHILE),nice -n 19 $(MAKE) $(MEANWHILE),true))

# The rest of CI: the release build, cost ceilings, each feature and each kind of fault, and the simulator, which uses the CPU time that
# the scenarios leave.
proof: proof-build
	+$(call beside,$(MAKE) proof-inputs && $(PYTHON) Tests/Conformance/run.py --proof,nice $(MAKE) --assume-old=simulators simulate $(PROOF_SEEDS))

# Each of these builds leaves a core idle at times.
proof-build: libraries peers
	+$(call beside,$(MAKE) build $(if $(OPTIMIZED),simulators) RELEASE_TARGETS="$(RELEASE_TARGETS) Simulator",$(MAKE) client-build)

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
proof-inputs: peers last-release
	$(PYTHON) Tests/Conformance/operations/packages.py --prepare

last-release: test-packages
	$(PYTHON) Tests/Conformance/versions/upgrades.py build_tools

# Three members on this machine, from configs/cluster, and a readonly proxy in front; Ctrl-C stops them.
cluster: build
	@bash configs/cluster/start.sh

lint: lint-scripts
	$(PYTHON) Tests/Lint/project.py
	$(SWIFT) format lint --strict --recursive --parallel Package.swift Sources Tests

# Every Python and shell file, but the older ones that ruff.toml and Tests/Lint/shell.sh name.
lint-scripts: $(RUFF)
	$(RUFF) check --quiet --no-cache
	$(REQUIRE) lint
	Tests/Lint/shell.sh

$(OWN_RUFF):
	$(REQUIRE) ruff
	$(PYTHON) -m venv .build-ruff/$(RUFF_RELEASE)
	$(@D)/python -m pip install --quiet --only-binary :all: ruff==$(RUFF_RELEASE)

# The manual as a static site. A broken link, or a page that docs/README.md does not list, fails the build.
docs: $(MKDOCS)
	NO_MKDOCS_2_WARNING=1 $(MKDOCS) build
	@echo "Open .build-docs/site/index.html in a browser."

# A virtual environment needs the same system packages as that of ruff.
$(MKDOCS): packaging/site/requirements.txt
	$(REQUIRE) ruff
	$(PYTHON) -m venv --clear .build-docs/venv
	$(@D)/python -m pip install --quiet --only-binary :all: --requirement $<

debug: libraries
	$(DEBUG_TARGETS) bash -o pipefail -c "$(SWIFT) build $(DEBUG) --build-tests 2>&1 | $(QUIET)"

# The log has thousands of lines. This prints the skipped tests, or after a failure the end of the log, the failed tests and the stack of a crash.
unit: debug go-etcd
ifneq ($(if $(ONLY),$(UNIT_TARGETS),all),)
	eval "export $$($(ORIGINALS) --variables)" && \
	  $(DEBUG_PROGRAMS)/etcd-swiftPackageTests.xctest --testing-library swift-testing $(if $(ONLY),--filter '(?i)$(ONLY)') > $(UNIT_LOG) 2>&1 || \
	  { tail -n 100 $(UNIT_LOG); grep -a -A 3 '✘' $(UNIT_LOG); grep -a -A 20 '^Thread .* crashed' $(UNIT_LOG); exit 1; }
	@grep -a -e '➜' -e 'Test run with' $(UNIT_LOG)
	@case "$$CI" in ''|false|0) ;; *) ! grep -aq '➜' $(UNIT_LOG) || { echo 'FAILED: CI allows no skipped test'; exit 1; } ;; esac
else
	@echo 'No unit test has "$(ONLY)" in its name.'; $(if $(filter conformance,$(MAKECMDGOALS)),,false)
endif

conformance: debug go-etcd
	SWIFT_ETCD=$(CURDIR)/$(DEBUG_PROGRAMS)/etcd SWIFT_ETCDCTL=$(CURDIR)/$(DEBUG_PROGRAMS)/etcdctl \
	  $(PYTHON) Tests/Conformance/run.py $(if $(ONLY),-k '$(ONLY)') $(if $(and $(UNIT_TARGETS),$(filter unit,$(MAKECMDGOALS))),--allow-empty)

# Whole clusters in simulated time, under faults; a failing seed prints how to see it again. A simulator has one thread.
simulate: simulators
	$(call beside,$(SIMULATE) $(if $(SECONDS),--seconds $(SECONDS),--seeds $(SEEDS)) --minutes $(or $(MINUTES),1) && \
	  $(SIMULATE) --joins --seeds $(JOIN_SEEDS) && $(SIMULATE) --restores --seeds $(RESTORE_SEEDS) && \
	  $(SIMULATE) --discovery --seeds $(DISCOVERY_SEEDS) && $(SIMULATE) --twice --secrets --seeds 1-2 --minutes 0.2,\
	  $(SIMULATE) --twice --proxies 2 --seeds 1-8 --minutes 0.5 && $(SIMULATE) --scenes --seeds $(SCENE_SEEDS) && \
	  $(SIMULATE) --proxies 3 --seeds $(PROXY_SEEDS) && $(SIMULATE) --secrets --seeds $(SECRET_SEEDS) && \
	  $(SIMULATE) --outages --seeds $(OUTAGE_SEEDS) && $(SIMULATE) --accidents --proxies 1 --seeds $(ACCIDENT_SEEDS) --minutes 2)

simulators: libraries
	ONLY_TARGETS=Simulator $(SWIFT) build $(RELEASE)

# Every mistake of Tests/Simulate/Mutations must be found by the simulator, and nothing without them.
mutants: libraries
	Tests/Simulate/mutants.sh

# 1,000 kills on five members in turn. Every restart reads the whole log, so the cost for one member grows quadratically.
crash: build go-etcd
	set -e; for seed in 1 2 3 4 5; do $(PYTHON) Tests/Conformance/storage/crashes.py 200 $$seed; done

# Random configurations under random faults, on real processes; see docs/internals/chaos.md.
chaos: build peers last-release
	$(PYTHON) Tests/Conformance/chaos/chaos.py $(CHAOS)

sanitize: build peers last-release
	Tests/Sanitize/run.sh address
	Tests/Sanitize/run.sh thread

# Everything that CI has no time for. It continues where it was interrupted.
soak: peer-packages
	@$(PYTHON) Tests/ReleaseCheck/release_check.py --soak $(if $(MINUTES),--minutes '$(MINUTES)') $(SUBJECT)

# CI, one pass of the soak's scenarios, the upgrade and the sanitizers. It takes hours, and also continues where it was interrupted.
release-check: peer-packages
	@$(PYTHON) Tests/ReleaseCheck/release_check.py $(STAGES)

release-status:
	@$(PYTHON) Tests/ReleaseCheck/release_check.py --status

bench: budgets
	$(PYTHON) Tests/Benchmarks/bench.py

# The bounds on time in the conformance tests, which hold only on an otherwise idle machine.
budgets: build peers
	$(PYTHON) Tests/Conformance/run.py --budgets

fuzz: build go-etcd
	Tests/Fuzz/run.sh $(SECONDS_PER_FUZZ)
	$(PYTHON) Tests/Conformance/clients/live_fuzzing.py --seconds $(SECONDS_PER_FUZZ)

# protoc reads the schema, and our plugin writes the code.
messages:
	$(REQUIRE) build messages
	$(SWIFT) build $(DEBUG) --product wiregen
	protoc -I $(PROTOS) --plugin=protoc-gen-wire=$(DEBUG_PROGRAMS)/wiregen --wire_out=Sources/Common/Wire/Generated $(PROTOS)/*.proto
	$(CLIENT_BUILD) --product protoc-gen-swift
	protoc -I $(PROTOS) --plugin="$(CLIENT_PRODUCTS)/protoc-gen-swift" --swift_opt=UseAccessLevelOnImports=true \
	  --swift_out=Sources/Common/SwiftClient/EtcdClient/Generated $(PROTOS)/auth.proto $(PROTOS)/kv.proto $(PROTOS)/rpc_*.proto

format:
	$(SWIFT) format --in-place --recursive --parallel Package.swift Sources Tests

install: $(if $(PROGRAMS),,build)
	PROGRAMS='$(PROGRAMS)' packaging/install.sh '$(DESTDIR)' '$(PREFIX)' '$(UNITS)'

# A Debian package, an archive with static programs, an OCI image and the Helm chart, in dist/.
package: $(if $(PROGRAMS),,build) $(if $(ARM64),arm64)
	$(REQUIRE) package
	PROGRAMS='$(PROGRAMS)' $(if $(ARM64),ARM64_PROGRAMS=.build-static/arm64) packaging/package.sh

# The programs of the archives, in .build-static.
static: build
	packaging/static/native.sh $(BUILT)

arm64: libraries
	packaging/static/arm64.sh

clean:
	rm -rf .build .build-fuzz .build-ruff .build-mutants .build-address .build-thread .build-client .build-packages .build-static .build-arm64 \
	  .build-optimized .build-docs $(CLIENT)/.build bin dist

libraries:
	$(REQUIRE) build

# Only this step of `make test` can need root.
test-packages:
	$(REQUIRE) build lint test $(if $(filter $(OWN_RUFF),$(RUFF)),ruff)

go-etcd: test-packages
	@$(ORIGINALS)

peer-packages: test-packages
	$(REQUIRE) package proof

peers: peer-packages
	@$(ORIGINALS) --all
