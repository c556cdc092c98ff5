#!/bin/sh
# Runs tests, and ends with what ran, what did not, and where the time went. No test is skipped in silence.
# Arguments are flags of go test. PACKAGES selects packages, and WANT names programs for want.sh to install
# first. vet is left to make check.
set -u
GO=${GO:-go}
start=$(date +%s)

sh .ci/want.sh ${WANT:-}
case " $* " in *" -short "*) ;; *) python3 -c 'import ensurepip' >/dev/null 2>&1 || sh .ci/want.sh python3-venv=python3-venv ;; esac

# The compiler collects garbage less often, which shortens a first run.
export GOGC="${GOGC:-1000}" GOMEMLIMIT="${GOMEMLIMIT:-2GiB}"
# With IN_MEMORY, temporary files go to a memory file system, so that tests do not wait for fsync. That takes
# 4 GiB of free space and permission to run programs from it. Setting TMPDIR overrides it.
if [ -n "${IN_MEMORY:-}" ] && [ -z "${TMPDIR:-}" ] && [ -w /dev/shm ] && ! grep -qs ' /dev/shm .*noexec' /proc/mounts &&
	[ "$(df -Pk /dev/shm | awk 'NR == 2 { print $4 }')" -ge 4194304 ]; then
	export TMPDIR=/dev/shm
fi
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
trap 'exit 1' INT TERM

echo "running the tests (the first time compiles them, which takes minutes)"
"$GO" build -o "$tmp/summary" .ci/summary.go || exit 1
# Many tests wait for a timer or another process, so two more packages run than there are processors.
jobs=$(($(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 2) + 2))
actions=${ACTIONS:-$tmp/actions.json} # the time of each step of the build; set ACTIONS to keep the file
"$tmp/summary" -started "$start" -actions "$actions" \
	"$GO" test -vet=off -p "$jobs" -json -debug-actiongraph="$actions" ${PACKAGES:-./...} "$@"
