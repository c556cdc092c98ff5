#!/bin/sh
# Runs the targets that its arguments name, and checks that they leave the tree as it was.
set -u
before=$(git status --porcelain 2>/dev/null)
bad=0
sh .ci/parts.sh "$@" || bad=1
after=$(git status --porcelain 2>/dev/null)
if [ "$before" != "$after" ]; then
	echo "the tests left something behind in the tree:"
	echo "$after"
	bad=1
fi
[ $bad = 0 ] && echo "check: all good" || echo "check: failed"
exit $bad
