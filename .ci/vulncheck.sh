#!/bin/sh
# Looks for known vulnerabilities in code that Andon's programs can call. It fails unless the scan completes and finds none.
set -u
GO=${GO:-go}
VULNDB=${VULNDB:-https://vuln.go.dev}

report_not_run() {
	echo "vulncheck: NOT RUN, so nothing is known about vulnerabilities. $1" >&2
	echo "The scan needs the database at $VULNDB. To use a copy, add VULNDB=file:///PATH, or VULNDB=proxy for that of Go's module proxy." >&2
	exit 2
}

# use_proxy downloads the repository of the database as a Go module. A proxy may have an old one, so the date is shown.
use_proxy() {
	module=$(cd / && "$GO" mod download -json golang.org/x/vulndb@latest) || report_not_run "$module"
	folder=$(echo "$module" | sed -n 's/.*"Dir": "\(.*\)",$/\1/p')/data/osv
	count=$(find "$folder" -name 'GO-*.json' | grep -c .) || report_not_run "The module has no reports in data/osv."
	date=$(echo "$folder" | sed -E 's/.*-([0-9]{4})([0-9]{2})([0-9]{2})[0-9]{6}-.*/\1-\2-\3/')
	echo "vulncheck: the module proxy's copy has $count reports, and none that was published after $date"
	VULNDB=file://$folder
}

# govulncheck would take any other folder for an empty database, and pass.
case $VULNDB in
proxy) use_proxy ;;
file://*) grep -qs '"path"' "${VULNDB#file://}/index/modules.json" || report_not_run "The folder has no index/modules.json that lists modules." ;;
esac

# PACKAGES is a list, so it is not quoted.
"$GO" tool -modfile=tools/go.mod govulncheck -db "$VULNDB" ${PACKAGES:-./cmd/...}
case $? in
0)
	echo "vulncheck: passed"
	;;
3)
	echo "vulncheck: FAILED. Upgrade the modules above, or the toolchain in go.mod, to a fixed version." >&2
	exit 1
	;;
*)
	report_not_run "The reason is above."
	;;
esac
