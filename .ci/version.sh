#!/bin/sh
# Describes this checkout in the form that ParseStamp in internal/lib/version reads. Without a checkout it prints
# nothing, even inside another project's repository.
[ -e .git ] || exit 0
commit=$(git log -1 --no-show-signature --format=%H,%ct 2>/dev/null) || exit 0
tag=$(git describe --tags --match 'v[0-9]*' --exclude '*-*' 2>/dev/null)
changes=$(git status --porcelain) || exit 0
echo "$commit,$tag${changes:+,modified}"
