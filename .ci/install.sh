#!/bin/sh
# Installs the programs, manual pages and shell completion below $DESTDIR$PREFIX. `sudo make install`
# takes what `make build` has built: root may have no Go, and would leave its own files here.
set -eu
[ -n "${SUDO_USER:-}" ] && [ -x bin/andon ] && [ -x bin/andon-verify ] || sh .ci/build.sh
umask 022
to=$DESTDIR$PREFIX
mkdir -p "$to/bin" "$to/share"
for program in andon andon-verify; do
	cp "bin/$program" "$to/bin/$program.new"
	mv -f "$to/bin/$program.new" "$to/bin/$program" # a running program cannot be overwritten
done
bin/andon config manual "$to/share"
echo "installed andon and andon-verify in $to/bin: $(bin/andon --version)"
