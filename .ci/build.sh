#!/bin/sh
# Builds bin/andon and bin/andon-verify, and says what it is doing while that takes long.
set -u
GO=${GO:-go}
if ! command -v "$GO" >/dev/null 2>&1; then
	echo "Go is not installed; Andon needs Go 1.26 or later: https://go.dev/dl/" >&2
	exit 1
fi
mkdir -p bin
[ -x bin/andon ] || echo "building andon: the first time takes a minute or two, since its dependencies are compiled"
# The compiler collects garbage less often, which shortens a first build. Its results are the same.
export GOGC="${GOGC:-400}" GOMEMLIMIT="${GOMEMLIMIT:-1500MiB}"
rm -f bin/.failed
# The shell reads each line as it comes, whereas Debian's awk waits until its buffer is full.
show_progress() {
	downloads=0 packages=0
	while IFS= read -r line; do
		case $line in
		"go: downloading "*) [ $((downloads += 1)) != 1 ] || echo "  downloading dependencies" ;;
		"" | *[[:space:]:]*) printf '%s\n' "$line" ;;
		*) [ $(((packages += 1) % 50)) != 0 ] || echo "  $packages packages compiled" ;;
		esac
	done
}
# -w leaves out the linker's part of the debugger's tables. Stack traces and profiles do not need them.
{ "$GO" build -v -ldflags "-w -X main.version=$(sh .ci/version.sh)" -o bin/ ./cmd/andon ./cmd/andon-verify 2>&1 || touch bin/.failed; } | show_progress
if [ -e bin/.failed ]; then
	rm -f bin/.failed
	exit 1
fi
