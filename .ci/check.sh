#!/bin/sh
# What CI runs: formatting, vet, staticcheck, the test targets below, and a check that they leave the tree as it was.
set -u
GO=${GO:-go}
before=$(git status --porcelain 2>/dev/null)
bad=0
unformatted=$(gofmt -l $(git ls-files '*.go' 2>/dev/null || find . -name '*.go'))
if [ -n "$unformatted" ]; then
	echo "gofmt: these files are not formatted:"
	echo "$unformatted"
	bad=1
fi
"$GO" vet -tags gosdk,slow,real ./... || bad=1
make --no-print-directory lint || bad=1
make --no-print-directory test-sdks || bad=1
make --no-print-directory test-slow || bad=1
make --no-print-directory test-race || bad=1
make --no-print-directory test || bad=1
after=$(git status --porcelain 2>/dev/null)
if [ "$before" != "$after" ]; then
	echo "the tests left something behind in the tree:"
	echo "$after"
	bad=1
fi
[ $bad = 0 ] && echo "check: all good" || echo "check: failed"
exit $bad
