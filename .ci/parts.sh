#!/bin/sh
# Runs make with each argument in turn, also after a failure, and ends with the result and the time of each.
set -u
trap 'exit 1' INT TERM

# format_row START RESULT NAME
format_row() {
	seconds=$(($(date +%s) - $1))
	printf '%3d min %02d s  %-6s  %s\n' $((seconds / 60)) $((seconds % 60)) "$2" "$3"
}

began=$(date +%s)
overall=passed
table=
for part in "$@"; do
	echo "== make $part"
	start=$(date +%s)
	result=passed
	# A part may have options after its target, so it is not quoted.
	if ! make --no-print-directory $part; then
		result=FAILED
		overall=FAILED
	fi
	row=$(format_row "$start" $result "make $part")
	echo "$row" # A run that is cut off then still shows where its time went.
	table="$table
$row"
done
echo "$table"
format_row "$began" $overall "in total"
[ $overall = passed ]
