#!/bin/sh
# Runs tests, and ends with what ran and what did not. No test is skipped in silence.
# Arguments are flags of go test, and BUILD_FLAGS are those that also affect compiling, such as -tags. PACKAGES selects
# packages, and WANT names programs for want.sh to install first. STRESS runs the tests through test/stress.
# vet is left to make check.
set -u
GO=${GO:-go}
start=$(date +%s)

sh .ci/want.sh ${WANT:-}
case " $* " in *" -short "*) ;; *) python3 -c 'import ensurepip' >/dev/null 2>&1 || sh .ci/want.sh python3-venv=python3-venv ;; esac

# With IN_MEMORY, temporary files go to a memory file system, so that tests do not wait for fsync. That takes
# 4 GiB of free space and permission to run programs from it. Setting TMPDIR overrides it.
if [ -n "${IN_MEMORY:-}" ] && [ -z "${TMPDIR:-}" ] && [ -w /dev/shm ] && ! grep -qs ' /dev/shm .*noexec' /proc/mounts &&
	[ "$(df -Pk /dev/shm | awk 'NR == 2 { print $4 }')" -ge 4194304 ]; then
	export TMPDIR=/dev/shm
fi
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
trap 'exit 1' INT TERM

packages=${PACKAGES:-./...}
# go test prints nothing while it compiles. go list -export fills the same cache, and can show progress.
echo "compiling the tests (the first time takes minutes)"
sh .ci/compile.sh list -v -export -deps -test -debug-actiongraph="$tmp/compile.json" ${BUILD_FLAGS:-} $packages || exit 1
"$GO" build -o "$tmp/summary" ./test/summary || exit 1

echo "running the tests"
# Many tests wait for a timer or another process, so two more packages run than there are processors. The race detector
# keeps the processors busy anyway, and more packages would only make the program's own timeouts expire.
jobs=$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 2)
case " ${BUILD_FLAGS:-} " in *" -race "*) ;; *) jobs=$((jobs + 2)) ;; esac
if [ -n "${STRESS:-}" ]; then
	"$GO" build -o "$tmp/stress" ./test/stress || exit 1
	jobs=$((jobs * 2)) # Each program is paused for more than half of the time.
fi
"$tmp/summary" -started "$start" -compile-graph "$tmp/compile.json" -test-graph "$tmp/test.json" ${STRESS:+"$tmp/stress"} \
	"$GO" test -vet=off -p "$jobs" -json -debug-actiongraph="$tmp/test.json" ${BUILD_FLAGS:-} $packages "$@"
