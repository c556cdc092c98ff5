#!/bin/sh
# Looks for known vulnerabilities in code that Andon's programs can call. It fails unless the scan completes and finds none.
set -u
GO=${GO:-go}
VULNDB=${VULNDB:-https://vuln.go.dev}

report_not_run() {
	echo "vulncheck: NOT RUN, so nothing is known about vulnerabilities. $1" >&2
	echo "The scan needs the database at $VULNDB. To use a copy of it, run: make vulncheck VULNDB=file:///PATH" >&2
	exit 2
}

# govulncheck would take any other folder for an empty database, and pass.
case $VULNDB in
file://*) grep -qs '"path"' "${VULNDB#file://}/index/modules.json" || report_not_run "The folder has no index/modules.json that lists modules." ;;
esac

# PACKAGES is a list, so it is not quoted.
"$GO" tool -modfile=tools/go.mod govulncheck -db "$VULNDB" ${PACKAGES:-./cmd/...}
case $? in
0)
	echo "vulncheck: passed"
	;;
3)
	echo "vulncheck: FAILED. Upgrade the modules above, or Go itself, to a fixed version." >&2
	exit 1
	;;
*)
	report_not_run "The reason is above."
	;;
esac
