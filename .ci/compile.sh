#!/bin/sh
# Runs "go ARGUMENTS", which must include -v, and turns the names of the compiled packages into a count.
set -u
GO=${GO:-go}
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
trap 'exit 1' INT TERM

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

{ "$GO" "$@" 2>&1 >/dev/null || touch "$tmp/failed"; } | show_progress
[ ! -e "$tmp/failed" ]
