.DEFAULT_GOAL := build
.PHONY: build package release test recovery proof lint clients fuzz slowdisk bench bench-report mutants alerts vuln demo prepare up down smoke screenshot generate ci slow soak help

## build: build everything into bin/
build:
	@scripts/build

## package: .deb, .tar.gz and image for amd64 and arm64, into bin/packages
package:
	@scripts/package

## release: the packages, both multi-architecture images, the chart, the dependency list and Debian's sources, into bin/release
release:
	@scripts/release

## test: the tests of the packages, in a few minutes
test:
	@scripts/test

## lint: gofmt, golangci-lint, tests/lint
lint:
	@scripts/lint

## recovery: every case of the fault table for one to three nodes; RECOVERY="-seed N -run PATTERN" repeats some
recovery:
	@scripts/go test ./tests/recovery -count=1 -timeout 0 -parallel 8 -run TestFaults -all $(RECOVERY)

## proof: twenty faults under three loads on a compose cluster, half an hour; the report goes to bin/proof
proof:
	@scripts/proof $(PROOF)

## clients: the official SDK, rclone and rclone's own tests against six nodes, in full
clients:
	@scripts/clients

## fuzz: every fuzz target for FUZZTIME (default 30s each)
fuzz:
	@scripts/fuzz

## slowdisk: build the model of a spinning drive that bench uses
slowdisk:
	@scripts/go -C tests/slowdisk build -o ../../bin/ .

## bench: measure S3 workloads on one node and on six. BENCHFLAGS='-only PUT' does less, and -s3 compares another store
bench: build slowdisk
	@scripts/go run ./tests/bench $(BENCHFLAGS)

## bench-report: run bench and write the results into docs/reference/benchmarks.md
bench-report: build slowdisk
	@scripts/go run ./tests/bench -report docs/reference/benchmarks.md $(BENCHFLAGS)

## mutants: plant known bugs in metadata, chunkstore and repair; the tests must catch each
mutants:
	@scripts/mutants

## alerts: fire every alert by a fault and cure it, then an hour at rest, which REST=0 leaves out
alerts:
	@scripts/alerts

## vuln: known vulnerabilities that the three programs can reach
vuln:
	@scripts/vuln

## demo: upload a file, stop two of six nodes, read it back
demo:
	@scripts/demo

## prepare: build the image and write .env and the secrets, without starting the cluster
prepare:
	@scripts/image standard
	@scripts/make-env

## up: compose cluster of six nodes; returns when it is healthy. PROFILES=three, six, six,monitoring ...
up:
	@scripts/up $(PROFILES)

## down: stop the compose cluster; its data stays
down:
	@scripts/down

## smoke: up, one upload of three parts, kill a node, read it back
smoke:
	@scripts/smoke

## screenshot: retake the README's screenshots of the console; needs chromium
screenshot:
	@scripts/go test ./tests/console -count=1 -v -run TestReadmeScreenshot -readme-pictures "$(CURDIR)/docs/console"

## generate: everything in the repository that is generated
generate:
	@scripts/go test ./cmd/partctl ./cmd/partd -run ReferenceIsCurrent -update
	@scripts/go test ./node/api/qingstor -run 'Documented(Operations|Errors)' -update
	@scripts/go test ./node/api/s3 -run DocumentedOperations -update
	@scripts/go test ./node/api/console -run TheListsAreCurrent -update
	@scripts/go test ./node/ops/health -run 'TheManualHasTheCodes|TheAlerts' -update
	@scripts/go test ./tests/monitoring -run 'TheBoards|TheMetricsReference' -update
	@scripts/go -C tests/deploy test -run GeneratedFilesAreCurrent -update

## ci: exactly what CI runs
ci:
	@.ci/run

## slow: the release run; continues an earlier run. SLOW="clusters guides" selects sections; also SLOW=--list, SLOW=--report
slow:
	@scripts/slow $(SLOW)

## soak: search with new seeds for an hour, or as in SOAK="-for 8h"; continues an earlier run. SOAK=fuzz selects sections
soak:
	@scripts/soak $(SOAK)

## help: this list
help:
	@sed -n 's/^## /make /p' $(MAKEFILE_LIST)
