# SPDX-License-Identifier: Apache-2.0
#
# `make run` and `make test` do all of their own set-up; `make help` lists the rest.

SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

# ARGS is passed on to the program that a target runs: make run ARGS=--no-stay
ARGS ?=
# BENCH is what `make bench` measures: locks, queues or cache alone, or all of them beside the installed peers.
BENCH ?= $(if $(ARGS)$(PROTECTED),locks,all)
# PROTECTED is a folder that `syncline init` wrote. `make cluster` and `make bench` then run its nodes.
export PROTECTED ?=
# SPAN is how many seconds `make kill-run`, `make cache-run` and `make growth-run` last.
SPAN ?= 600
# The simulator replays SEED if it is given, and otherwise runs SEEDS seeds.
SEED ?=
SEEDS ?= 50

SWIFT_FILES := --recursive --parallel Package.swift Sources Tests examples/swift/Package.swift examples/swift/Sources
CLUSTER_TEST := SYNCLINE_BINARY="$$PWD/.build-test/release/syncline" \
	scripts/swift.sh test test --skip-build --no-parallel --filter

.PHONY: help build run cluster core rewrite docs test check lint format sim bench bench-stages kill-run cache-run
.PHONY: docker-test clean tools test-build

help: ## Show this list.
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{ printf "  make %-19s %s\n", $$1, $$2 }'

build: tools ## Build the program, .build/release/syncline.
	@swift build -c release --product syncline

run: build ## Take a guided tour on three real nodes, which then stay up until Ctrl-C (unless ARGS=--no-stay).
	@.build/release/syncline demo $(ARGS)

cluster: build ## Run three nodes on this machine until Ctrl-C, with their data under data/ (TLS and tokens: PROTECTED=DIR).
	@scripts/cluster.sh

core: tools ## Build and test the cores, storage and the simulator alone, in debug (ARGS="--filter LockScript").
	@scripts/core.sh $(ARGS)

rewrite: tools ## Write the actual answers into the text scenarios. Read the diff before you commit it.
	@SYNCLINE_REWRITE=1 scripts/core.sh --filter ScriptTests
	@git --no-pager diff --stat -- 'Tests/*/Scripts/*'

docs: test-build ## Write the generated pages: COMMANDS.md, the settings, the metrics and the access matrix.
	@SYNCLINE_REWRITE=1 scripts/swift.sh test test --skip-build --filter \
		'AccessMatrixTests|CatalogueTests|SettingsTests|MetricsPageTests'
	@git --no-pager diff --stat -- docs Tests/GatewayTests/Scripts

test: ## Run the linter and all unit, simulation and cluster tests, after installing what they need.
	@scripts/test.sh

check: tools ## Build all programs as users get them, checking that imports are declared, then run `make test`.
	@swift build -c release --explicit-target-dependency-import-check error
	@scripts/test.sh

lint: ## Check the formatting of every Swift file, Python with ruff, and shell scripts with shellcheck.
	@scripts/setup.sh lint
	@scripts/lint.sh
	@swift format lint --strict $(SWIFT_FILES)

format: ## Format every Swift file in place.
	@swift format --in-place $(SWIFT_FILES)

sim: tools ## Simulate clusters under faults. SEEDS=50 sets how many, and SEED=7 replays one.
	@swift build -c release --product syncline-sim
	@.build/release/syncline-sim $(if $(SEED),--seed $(SEED) --trace,--seeds $(SEEDS)) $(ARGS)

bench: build ## Compare with the installed peers and write a report, or run one bench (BENCH=locks, queues or cache).
ifeq ($(BENCH),all)
	@python3 -B -m benchmarks.compare $(ARGS)
else
	@scripts/cluster.sh .build/release/syncline bench $(BENCH) $(ARGS)
endif

bench-stages: ## Count the instructions, retains and mallocs of an operation (ARGS=--write updates docs/PERFORMANCE.md).
	@scripts/setup.sh test
	@scripts/swift.sh test build --product stage-bench
	@scripts/bench-stages.py .build-test/release/stage-bench $(ARGS)

kill-run: test-build ## Kill nodes at random while producers and consumers work, for SPAN=600 seconds.
	@SYNCLINE_KILL_SECONDS=$(SPAN) $(CLUSTER_TEST) '^ClusterTests\.RealProcesses/Queues/randomKills'

.PHONY: backup-run
backup-run: build ## Back up and restore 1 GiB under load, compare every byte, and print the times.
	@scripts/setup.sh test
	@.build-venv/bin/python -B Tests/ClusterTests/python/backup_large.py .build/release/syncline

cache-run: test-build ## Kill, pause and cut off nodes and Redis, and check what cache clients saw (twice SPAN=600 s).
	@SYNCLINE_CACHE_SECONDS=$(SPAN) $(CLUSTER_TEST) '^ClusterTests\.RealProcesses/Cache[A-Za-z]+/randomFaults'

docker-test: ## Test the containers on a real engine. This is slow, and it installs an engine if there is none.
	@deploy/docker/test.sh $(ARGS)

# PROGRAM is a ready program, which these targets then use instead of building one.
PROGRAM ?=
PACKAGED = "$(or $(PROGRAM),.build/release/syncline)"
.PHONY: package package-test chart-test client-test

package: $(if $(PROGRAM),,build) ## Write a .deb and a tarball to .build-package/dist (PROGRAM=path skips the build).
	@scripts/setup.sh package
	@deploy/package/build.sh $(PACKAGED) .build-package/dist

package-test: $(if $(PROGRAM),,build) ## Install, run, upgrade and remove the packages in a fresh Debian with systemd.
	@scripts/setup.sh package-test
	@deploy/package/test.sh $(PACKAGED)

# OLD is the program from which `make upgrade-run` starts. By default it is built from the oldest release.
OLDEST_RELEASE := 51e23a5
OLDEST_PROGRAM := .build-old/syncline-$(OLDEST_RELEASE)
OLD ?= $(OLDEST_PROGRAM)
PYTHON := .build-venv/bin/python -B
.PHONY: growth-run upgrade-run growth-figures

growth-run: $(if $(PROGRAM),,build) ## Go from 3 nodes to 5 and back under checked load and faults, for SPAN=600 seconds.
	@scripts/setup.sh python
	@$(PYTHON) Tests/ClusterTests/python/growth_run.py $(PACKAGED) --seconds $(SPAN) $(if $(SEED),--seed $(SEED))

upgrade-run: $(if $(PROGRAM),,build) $(OLD) ## Upgrade three nodes of the oldest release (or OLD=path) under checked load.
	@scripts/setup.sh python
	@$(PYTHON) Tests/ClusterTests/python/upgrade_run.py $(PACKAGED) $(OLD)
	@$(PYTHON) Tests/ClusterTests/python/transactions_upgrade.py $(PACKAGED) $(OLD)

growth-figures: $(if $(PROGRAM),,build) ## Measure scaling, restart, replace and idle, or some of them (ARGS=idle).
	@scripts/setup.sh python
	@$(PYTHON) Tests/ClusterTests/python/growth_figures.py $(PACKAGED) $(ARGS)

LIBRARY_PYTHON := .build-libraries/bin/python -B
.PHONY: transaction-run transaction-figures library-run valkey-run

transaction-run: $(if $(PROGRAM),,build) ## Transfer between keys under faults for SPAN=600 seconds, then count with 100 kills.
	@scripts/setup.sh libraries
	@$(LIBRARY_PYTHON) Tests/ClusterTests/python/transactions.py $(PACKAGED) --seconds $(SPAN) --counts 100

transaction-figures: $(if $(PROGRAM),,build) ## Measure transactions and scripts beside a real Redis.
	@scripts/setup.sh libraries
	@$(LIBRARY_PYTHON) Tests/ClusterTests/python/transaction_figures.py $(PACKAGED) $(ARGS)

library-run: $(if $(PROGRAM),,build) ## Make 45 calls through 18 Python libraries for Redis, and list those that work.
	@scripts/setup.sh libraries
	@$(LIBRARY_PYTHON) Tests/ClusterTests/python/libraries.py $(PACKAGED)

valkey-run: $(if $(PROGRAM),,build) ## Run Valkey's tests of MULTI and scripts from a checkout of 8.0.1 (VALKEY=path).
	@scripts/setup.sh valkey
	@$(PYTHON) Tests/ClusterTests/python/valkey_tests.py $(PACKAGED) "$(VALKEY)"

$(OLDEST_PROGRAM): | tools
	@test -d $(@D)/source || git worktree add --force --detach $(@D)/source $(OLDEST_RELEASE)
	@swift build -c release --static-swift-stdlib --package-path $(@D)/source --product syncline
	@cp $(@D)/source/.build/release/syncline $@
	@git worktree remove --force $(@D)/source

chart-test: ## Install and upgrade the Helm chart on a real Kubernetes API server. This needs root and micromamba.
	@scripts/setup.sh chart-test
	@.build-venv/bin/python -B Tests/ClusterTests/python/chart_api_server.py

client-test: $(if $(PROGRAM),,build) ## Build and run a program that depends on the last commit by its git URL.
	@scripts/setup.sh test
	@.build-venv/bin/python -B Tests/ClusterTests/python/client_dependency.py $(PACKAGED)

clean: ## Remove everything that was built.
	@rm -rf .build .build-core .build-test .build-planted .build-venv .build-docker
	@rm -rf .build-package .build-helm .build-kubernetes .build-prometheus .build-old .build-libraries

tools:
	@scripts/setup.sh build

test-build:
	@scripts/setup.sh test
	@scripts/swift.sh test build --build-tests
