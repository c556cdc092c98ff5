#!/bin/sh
# Runs make with each argument in turn, also after a failure, and ends with the result and the time of each.
# One argument may begin with "&". That part runs beside the later ones at the lowest priority, so it gets the processor
# time that they leave unused, and its output comes last.
set -u
tmp=$(mktemp -d)
background=
trap '[ -z "$background" ] || kill "$background"; rm -rf "$tmp"' EXIT
trap 'exit 1' INT TERM

# format_row START RESULT NAME
format_row() {
	seconds=$(($(date +%s) - $1))
	printf '%3d min %02d s  %-6s  %s\n' $((seconds / 60)) $((seconds % 60)) "$2" "$3"
}

# record_part STATUS START NAME also prints its row, so that a run that is cut off still shows where its time went.
record_part() {
	result=passed
	if [ "$1" != 0 ]; then
		result=FAILED
		overall=FAILED
	fi
	format_row "$2" $result "$3" | tee -a "$tmp/table"
}

began=$(date +%s)
overall=passed
# A part may have several targets and options, so it is not quoted.
for part in "$@"; do
	case $part in
	"&"*)
		background_part=${part#&}
		nice -n 19 make --no-print-directory --keep-going $background_part >"$tmp/output" 2>&1 &
		background=$!
		;;
	*)
		echo "== make $part"
		start=$(date +%s)
		make --no-print-directory $part
		record_part $? "$start" "make $part"
		;;
	esac
done
if [ -n "$background" ]; then
	echo "== make $background_part"
	start=$(date +%s)
	wait "$background"
	status=$?
	background=
	cat "$tmp/output"
	record_part $status "$start" "waiting for make $background_part, which ran in the background"
fi
echo
cat "$tmp/table"
format_row "$began" $overall "in total"
[ $overall = passed ]
