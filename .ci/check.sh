#!/bin/sh
# What CI runs: gofmt, make test, go vet, staticcheck, the other targets below, and a check that they leave the tree as it was.
set -u
before=$(git status --porcelain 2>/dev/null)
bad=0
sh .ci/parts.sh formatting build test vet lint test-sdks test-slow test-race || bad=1
after=$(git status --porcelain 2>/dev/null)
if [ "$before" != "$after" ]; then
	echo "the tests left something behind in the tree:"
	echo "$after"
	bad=1
fi
[ $bad = 0 ] && echo "check: all good" || echo "check: failed"
exit $bad
