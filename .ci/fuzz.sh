#!/bin/sh
# Runs each fuzz target for FUZZTIME. ONLY is a regular expression that selects targets by their folder or name.
# The message and the input of each failure are kept in OUT. Go also writes the input to the package's testdata/fuzz,
# where it becomes a test case.
set -u
GO=${GO:-go}
OUT=${OUT:-fuzz-failures}
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
trap 'exit 1' INT TERM

# list_targets prints the folder, the name and the file of each selected target.
list_targets() {
	grep -rE --include='*_test.go' --exclude-dir='.?*' --exclude-dir=node_modules --exclude-dir=testdata \
		'^func Fuzz[A-Za-z0-9_]*\(' -- * |
		sed -E 's|^((.*)/[^/]*):func ([A-Za-z0-9_]*).*|\2 \3 \1|' |
		awk '$1 ~ ENVIRON["ONLY"] || $2 ~ ENVIRON["ONLY"]' | sort
}

# list_tags prints the build tags that the selected targets of a folder need, except those that Go sets by itself.
list_tags() {
	awk -v dir="$1" '$1 == dir { print $3 }' "$tmp/targets" | xargs sed -n 's|^//go:build ||p' |
		grep -oE '!?[A-Za-z0-9_.]+' | grep -v -e '^!' -e '^go1\.' | grep -vxFf "$tmp/builtin-tags" | sort -u | paste -sd , -
}

# keep_failure saves the log of a target, or of a build, and the input that the log names.
keep_failure() {
	kept=$OUT/$1/$2
	mkdir -p "$kept"
	cp "$tmp/log" "$kept/message.txt"
	input=$(sed -n 's|.*Failing input written to ||p' "$tmp/log")
	[ -z "$input" ] || cp "$1/$input" "$kept/"
	cat "$tmp/log"
	echo "  $1 $2: see $kept" >>"$tmp/failed"
}

# fuzz_once runs a target of a folder for a time or a number of inputs. Go shortens every input that reaches new code,
# and tries nothing else meanwhile. It gets 100 attempts for that, or long inputs would use up all the time.
fuzz_once() {
	(cd "$1" && "$tmp/program" -test.run '^$' -test.fuzz "^$2\$" -test.fuzzcachedir "$cache/$1" \
		-test.fuzztime "$3" -test.fuzzminimizetime 100x) >"$tmp/log" 2>&1
}

# fuzz_new_inputs runs a target for FUZZTIME. Go first repeats the inputs that it knows, and reports a pass even if that
# takes all the time. Such a target runs again, until it has tried 1,000 new inputs.
fuzz_new_inputs() {
	fuzz_once "$1" "$2" "${FUZZTIME:-20s}" || return 1
	known=$(grep '^fuzz: ' "$tmp/log" | sed -n '$s|.*baseline coverage: [0-9]*/\([0-9]*\) .*|\1|p')
	[ -n "$known" ] || return 0
	echo "The time ran out before any new input was tried, so the target runs again."
	fuzz_once "$1" "$2" "$((known + 1000))x"
}

# fuzz_target runs a target up to three times, because Go sometimes reports the end of FUZZTIME itself as a failure.
# No other failure is repeated.
fuzz_target() {
	for attempt in 1 2 3; do
		fuzz_new_inputs "$1" "$2" && return 0
		grep -q 'Failing input written' "$tmp/log" && return 1
		grep -qx '    context deadline exceeded' "$tmp/log" || return 1
		echo "Attempt $attempt of 3 has no result, because Go reported the end of its time as a failure."
	done
	return 1
}

# fuzz_folder compiles the tests of a folder once, and runs its selected targets.
fuzz_folder() {
	dir=$1
	if ! "$GO" test -vet=off -tags "$(list_tags "$dir")" -c -fuzz . -o "$tmp/program" "./$dir" >"$tmp/log" 2>&1; then
		keep_failure "$dir" build
		return
	fi
	for target in $(awk -v dir="$dir" '$1 == dir { print $2 }' "$tmp/targets"); do
		echo "== $dir $target"
		if [ ! -x "$tmp/program" ] || [ -z "$(cd "$dir" && "$tmp/program" -test.list "^$target\$" 2>&1)" ]; then
			echo "not run, because it is not built on this system"
		elif fuzz_target "$dir" "$target"; then
			grep '^fuzz: ' "$tmp/log" | tail -n 1
			passed=$((passed + 1))
		else
			keep_failure "$dir" "$target"
		fi
	done
	rm -f "$tmp/program"
}

export ONLY="${ONLY:-.}"
list_targets >"$tmp/targets"
if [ ! -s "$tmp/targets" ]; then
	echo "No fuzz target matches ONLY=$ONLY. Give a part of its name or folder, such as ONLY=Proxy or ONLY=internal/wire." >&2
	exit 2
fi
{ "$GO" tool dist list | tr / '\n'; printf '%s\n' unix cgo race gc ignore; } >"$tmp/builtin-tags"
cache=$("$GO" env GOCACHE)/fuzz/$("$GO" list -m) # The inputs that earlier runs have found are here, as with go test.
passed=0
for folder in $(cut -d ' ' -f 1 "$tmp/targets" | uniq); do
	fuzz_folder "$folder"
done

echo "$passed of $(grep -c . "$tmp/targets") fuzz targets passed."
if [ -s "$tmp/failed" ]; then
	echo "Failed:"
	cat "$tmp/failed"
	exit 1
fi
