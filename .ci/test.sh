#!/bin/sh
# Sets up what the tests need, runs all of them, and ends with what ran and
# what did not. Nothing is skipped in silence. Arguments are flags of go test;
# PACKAGES selects packages. vet is left to make check.
set -u
GO=${GO:-go}

# Real clients in the tests of sdktest/, a PKCS#11 token in software for those of keyring/, and a
# browser for those of the console.
sh .ci/want.sh node=nodejs npm=npm softhsm2-util=softhsm2 chromium=chromium
case " $* " in *" -short "*) ;; *) python3 -c 'import ensurepip' >/dev/null 2>&1 || sh .ci/want.sh python3-venv=python3-venv ;; esac

echo "running the tests (the first time compiles them, which takes minutes)"
# The compiler collects garbage less often, which shortens a first run.
export GOGC="${GOGC:-400}" GOMEMLIMIT="${GOMEMLIMIT:-2GiB}"
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
"$GO" build -o "$tmp/summary" .ci/summary.go || exit 1
# The packages whose tests take longest begin first, so that none of them runs alone at the end.
long="./internal/app ./cmd/andon ./internal/control ./internal/gateway ./internal/cli ./test/sdktest ./ledger ./plan"
# Many tests wait for a browser, a disk or a timer, so two more packages run than there are processors.
packages=$(($(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 2) + 2))
{ "$GO" test -vet=off -p "$packages" -json "$@" ${PACKAGES:-$long ./...} 2>&1; echo $? >"$tmp/rc"; } | "$tmp/summary"
summary=$?
rc=$(cat "$tmp/rc")
[ "$rc" = 0 ] && exit "$summary"
exit "$rc"
