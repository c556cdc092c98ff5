#!/bin/sh
# Builds andon and andon-verify in bin, and says what it is doing while that takes long.
set -u
GO=${GO:-go}
if ! command -v "$GO" >/dev/null 2>&1; then
	echo "Go is not installed; Andon needs Go 1.27 or later: https://go.dev/dl/" >&2
	exit 1
fi
mkdir -p bin
[ -x bin/andon ] || echo "building andon: the first time takes a few minutes, because its dependencies are compiled"
sh .ci/compile.sh build -v -ldflags "-s -w -X andon/internal/lib/version.stamp=$(sh .ci/version.sh)" -o bin/ ./cmd/andon ./cmd/andon-verify
