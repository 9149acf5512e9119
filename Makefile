# SPDX-License-Identifier: Apache-2.0
#
# Every target does its own set-up; `make help-all` lists them.

SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# ARGS is passed on to the program that a target runs: make run ARGS=--no-stay
ARGS ?=
# BENCH is what `make bench` measures: locks, queues or cache alone, all of them beside the installed peers, or the
# sweep of Redis' commands.
BENCH ?= $(if $(ARGS)$(PROTECTED),locks,all)
# PROTECTED is a folder that `syncline init` wrote. `make cluster` and `make bench` then run its nodes.
export PROTECTED ?=
# SPAN is how many seconds the long runs last.
SPAN ?= 600
# The simulator replays SEED if it is given, and otherwise runs SEEDS seeds.
SEED ?=
SEEDS ?= 50
# PROGRAM is a ready program, which the targets that depend on $(BUILT) then use instead of building one.
PROGRAM ?=

BUILT := $(if $(PROGRAM),,build)
BINARY := $(or $(PROGRAM),.build/release/syncline)
CHECKS := scripts/setup.sh checks && exec python3 -B -m scripts.checks
ON_HARNESS := SYNCLINE_BINARY="$(BINARY)" PYTHONPATH=Tests/EndToEnd
RUN := $(ON_HARNESS) .build-tools/venv/bin/python -B -m benchmarks.runs
LIBRARY_RUN := $(ON_HARNESS) .build-tools/libraries/bin/python -B -m benchmarks.runs
LIBRARY_PARTS := libraries frameworks languages
SOME_TESTS := SYNCLINE_TIER=$${SYNCLINE_TIER:-slow} scripts/swift.sh debug test --skip-build --filter
CLUSTER_TEST := SYNCLINE_BINARY="$$(realpath "$(BINARY)")" $(SOME_TESTS)
DAILY := build|dev|run|cluster|test|test-slow|test-deep|check|test-one|core|format|docs|release|help-all

.PHONY: help help-all tools test-build clean-commit

help:
	@$(MAKE) help-all | grep -E '^  make ($(DAILY)) '

tools:
	@scripts/setup.sh build

test-build:
	@scripts/setup.sh quick
	@scripts/swift.sh debug build --build-tests

clean-commit:
	@changes=$$(git status --short --untracked-files=normal); [ -z "$$changes" ] \
		|| { printf 'A release is made from a clean commit. Commit or remove these changes:\n%s\n' "$$changes" >&2; exit 1; }

##@ Build and run
.PHONY: build dev run cluster package release clean

build: tools ## Build the program, .build/release/syncline.
	@scripts/swift.sh release build --product syncline

dev: build ## Run a temporary server on loopback until Ctrl-C, and print its URLs (ARGS="--port 0 --nodes 3").
	@.build/release/syncline dev $(ARGS)

run: build ## Take a guided tour on three real nodes, which then stay up until Ctrl-C (unless ARGS=--no-stay).
	@.build/release/syncline demo $(ARGS)

cluster: build ## Run three nodes on this machine until Ctrl-C, with their data under data/ (TLS and tokens: PROTECTED=DIR).
	@scripts/cluster.sh

package: $(BUILT) ## Write a .deb and a tarball to .build-package/dist (PROGRAM=path skips the build).
	@scripts/setup.sh package
	@deploy/package/build.sh "$(BINARY)" .build-package/dist

release: clean-commit $(BUILT) ## Write the packages, wheels and chart of a clean commit to .build-package/release.
	@scripts/setup.sh release
	@rm -rf .build-package/release
	@deploy/package/build.sh "$(BINARY)" .build-package/release wheels tarball deb chart dependencies

clean: ## Remove everything that was built.
	@rm -rf .build .build-{core,planted,coverage,fuzz,logs,tools,docker,package,old}

##@ Test
.PHONY: test test-slow test-deep check test-one test-end-to-end core lint coverage sim-coverage old-program

test: ## Run the linters, the unit tests, a few simulations and some real clusters, on one debug build.
	@$(CHECKS) quick $(ARGS)

test-slow: ## Run a few seeds of each scenario, the cost gate, and the cluster and end-to-end tests on the release build.
	@$(CHECKS) slow $(ARGS)

test-deep: ## Run what CI leaves out: fresh seeds, planted bugs, small worlds and the other searches.
	@$(CHECKS) deep $(ARGS)

check: ## Run all three of the above.
	@$(CHECKS) quick slow deep $(ARGS)

test-one: test-build ## Run the Swift tests whose names match, in the debug build (ARGS=HTTPTests).
	@$(SOME_TESTS) $(ARGS)

test-end-to-end: $(BUILT) ## Run the pytest cases of Tests/EndToEnd, or some of them (ARGS="-k revoked").
	@scripts/setup.sh test
	@scripts/old-program.sh --no-build
	@SYNCLINE_BINARY="$(BINARY)" PYTHONPYCACHEPREFIX="$(CURDIR)/.build-tools/venv/byte-code" PYTHONDONTWRITEBYTECODE= \
		.build-tools/venv/bin/python -m pytest Tests/EndToEnd $(ARGS)

core: tools ## Build and test the cores and storage alone, in debug (ARGS="--filter LockScript").
	@scripts/core.sh $(ARGS)

lint: ## Check Swift with swift-format, Python with ruff and mypy, and shell scripts with shellcheck.
	@$(CHECKS) lint

coverage: ## Print the share of each module's lines that `make test` reaches, and write an HTML report.
	@$(CHECKS) coverage

sim-coverage: tools ## Print the share of the lines of the engine, storage and the services that seeds alone reach.
	@$(CHECKS) sim-coverage

old-program: tools ## Build the last release, which the tests of mixed versions need.
	@scripts/old-program.sh

##@ Rewrite files
.PHONY: format rewrite docs

format: ## Format every Swift file in place.
	@scripts/lint.sh format

rewrite: tools ## Write the actual answers into the text scenarios. Read the diff before you commit it.
	@SYNCLINE_REWRITE=1 scripts/core.sh --filter ScriptTests
	@git --no-pager diff --stat -- 'Tests/*/Scripts/*'

docs: test-build ## Write the generated pages, and copy the version to the chart, image and Python package.
	@SYNCLINE_REWRITE=1 $(SOME_TESTS) \
		'AccessMatrixTests|CatalogueTests|SettingsTests.SettingsTests|MetricsPageTests|NodeTests.VersionTests'
	@git --no-pager diff --stat -- docs deploy clients Tests/HTTPFrontEndTests/Scripts

##@ Long runs under faults
.PHONY: sim fuzz kill-run cache-run growth-run soak-run upgrade-run transaction-run backup-run s3-run

sim: tools ## Simulate clusters under faults. SEEDS=50 sets how many, and SEED=7 replays one.
	@scripts/swift.sh release build --product syncline-sim
	@.build/release/syncline-sim $(if $(SEED),--seed $(SEED) --trace,--seeds $(SEEDS)) $(ARGS)

fuzz: tools ## Run libFuzzer on each of our parsers for SPAN=600 seconds, or on some (ARGS="resp json").
	@scripts/fuzz.sh $(SPAN) $(ARGS)

kill-run: $(BUILT) test-build ## Kill nodes at random while producers and consumers work, for SPAN=600 seconds.
	@SYNCLINE_KILL_SECONDS=$(SPAN) $(CLUSTER_TEST) '^ClusterTests\.RealProcesses/Queues/randomKills'

cache-run: $(BUILT) test-build ## Kill, pause and cut off nodes and Redis, and check what cache clients saw (twice SPAN).
	@SYNCLINE_CACHE_SECONDS=$(SPAN) $(CLUSTER_TEST) '^ClusterTests\.RealProcesses/Cache[A-Za-z]+/randomFaults'

growth-run: $(BUILT) ## Go from 3 nodes to 5 and back under checked load and faults, for SPAN=600 seconds.
	@scripts/setup.sh python
	@$(RUN).growth_run --seconds $(SPAN) $(if $(SEED),--seed $(SEED))

soak-run: $(BUILT) ## Check that memory and disk stay flat under a mixed load with bursts, for SPAN=600 seconds.
	@scripts/setup.sh python
	@$(RUN).soak_run --seconds $(SPAN)

upgrade-run: $(BUILT) old-program ## Upgrade three nodes of the last release under checked load and BullMQ.
	@scripts/setup.sh libraries
	@$(LIBRARY_RUN).upgrade_run

transaction-run: $(BUILT) ## Transfer between keys under faults for SPAN=600 seconds, then count with 100 kills.
	@scripts/setup.sh libraries
	@$(LIBRARY_RUN).transaction_run --seconds $(SPAN) --counts 100

backup-run: $(BUILT) ## Back up and restore 1 GiB under load, compare every byte, and print the times.
	@scripts/setup.sh python
	@$(RUN).backup_large

s3-run: $(BUILT) ## Upload backups to an S3 server on loopback with rclone, break one upload, and restore from there.
	@scripts/setup.sh s3
	@$(RUN).s3_run

##@ Measure
.PHONY: bench bench-stages stall-figures growth-figures transaction-figures cache-figures sqs-figures lock-figures
.PHONY: memory-figures fifo-figures collection-figures size-figures

bench: $(BUILT) ## Compare with the installed peers, or run one bench (BENCH=sweep, locks, queues or cache).
ifneq ($(filter all sweep,$(BENCH)),)
	@scripts/setup.sh peers
	@SYNCLINE_BINARY="$(BINARY)" python3 -B -m benchmarks.$(subst all,compare,$(BENCH)) $(ARGS)
else
	@SYNCLINE_BINARY="$(BINARY)" scripts/cluster.sh "$(BINARY)" bench $(BENCH) $(ARGS)
endif

bench-stages: $(BUILT) ## Count the instructions, retains and mallocs of an operation (ARGS=--write sets the baseline).
	@scripts/setup.sh test
	@python3 -B -m benchmarks.stages --nodes "$(BINARY)" $(ARGS)

stall-figures: $(BUILT) ## Measure how long the largest requests keep a loop from its sockets.
	@scripts/setup.sh python
	@$(RUN).stall_run $(ARGS)

growth-figures: $(BUILT) ## Measure scaling, restart, failover, replace and idle, or some of them (ARGS=idle).
	@scripts/setup.sh python
	@$(RUN).growth_figures $(ARGS)

transaction-figures: $(BUILT) ## Measure transactions and scripts beside a real Redis.
	@scripts/setup.sh libraries
	@$(LIBRARY_RUN).transaction_figures $(ARGS)

cache-figures: $(BUILT) ## Measure the cache's memory, hits, sets, gets and hot keys, or some (ARGS="gets --old path").
	@scripts/setup.sh redis
	@$(RUN).cache_figures $(ARGS)

collection-figures: $(BUILT) ## Measure collections, bitmaps and job workers beside Redis, or some (ARGS="groups rq").
	@scripts/setup.sh applications
	@$(LIBRARY_RUN).collection_figures $(ARGS)

memory-figures: $(BUILT) ## Measure the memory of messages, keys, connections and exports, and a node at its limit.
	@scripts/setup.sh redis
	@$(RUN).memory_figures $(ARGS)

size-figures: $(BUILT) ## Measure large scripts, pipelines and snapshots, and the large day under a memory limit.
	@scripts/setup.sh applications
	@$(LIBRARY_RUN).size_figures $(ARGS)

sqs-figures: $(BUILT) ## Measure SQS's sends, batches, wakes and polls beside the native routes, or some (ARGS=polls).
	@scripts/setup.sh wrk
	@$(RUN).sqs_figures $(ARGS)

fifo-figures: $(BUILT) ## Measure one FIFO group beside many, lists of queues, and repeated receives under kills.
	@$(RUN).fifo_figures

lock-figures: $(BUILT) ## Measure the Python package's locks beside redis-py's, and count under faults.
	@scripts/setup.sh redis
	@$(RUN).lock_figures

##@ Try it with other people's software
.PHONY: library-run sqs-run valkey-run docker-test package-test chart-test client-test

library-run: $(BUILT) ## Try libraries, frameworks, languages and applications, or some (ARGS="languages celery rq").
	@for part in $(filter $(LIBRARY_PARTS),$(or $(ARGS),$(LIBRARY_PARTS))); do \
		scripts/setup.sh $$part; $(LIBRARY_RUN).$$part; done
ifneq ($(filter-out $(LIBRARY_PARTS),$(or $(ARGS),applications)),)
	@scripts/setup.sh applications
	@$(LIBRARY_RUN).applications $(filter-out $(LIBRARY_PARTS) applications,$(ARGS))
endif

sqs-run: $(BUILT) ## Try real clients of SQS on moto and on three nodes, or some of them (ARGS="celery tofu").
	@scripts/setup.sh sqs
	@$(ON_HARNESS) .build-tools/sqs/bin/python -B -m benchmarks.runs.sqs_run $(ARGS)

valkey-run: $(BUILT) ## Run Valkey's tests from a checkout of 8.0.1 (VALKEY=path), or some (ARGS="type/set scan").
	@scripts/setup.sh valkey
	@$(RUN).valkey_tests "$(VALKEY)" $(ARGS)

docker-test: ## Test the containers on a real engine, which it installs if there is none (PROGRAM=path is faster).
	@$(if $(PROGRAM),SYNCLINE_DOCKER_BINARY="$(PROGRAM)") deploy/docker/test.sh $(ARGS)

package-test: $(BUILT) ## Install, run, upgrade and remove the packages in a fresh Debian with systemd.
	@scripts/setup.sh package-test
	@deploy/package/test.sh "$(BINARY)"

chart-test: ## Install and upgrade the Helm chart on a real Kubernetes API server. This needs root and micromamba.
	@scripts/setup.sh chart-test
	@$(RUN).chart_api_server $(ARGS)

client-test: $(BUILT) ## Build and run a program that depends on the last commit by its git URL.
	@scripts/setup.sh test
	@$(RUN).client_dependency

##@ Help

help-all: ## List all targets, with the long runs, the measurements and the trials of other people's software.
	@awk -F ':.*## ' '/^##@ / { printf "%s%s\n", groups++ ? "\n" : "", substr($$0, 5) } \
		/^[a-z-]+:.*## / { printf "  make %-19s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
