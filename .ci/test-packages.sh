#!/bin/sh
# Installs the deb on a clean root, and does there what README.md shows first, as an unprivileged
# user. The same with `make install` in a clone. Then the archive runs in an empty root, and the
# image in a container. Nothing of it can touch this machine's files, processes or ports.
set -eu
GO=${GO:-go}
skip() {
	echo "not run  packages on a clean root: $1"
	exit 0
}
[ "$(id -u)" = 0 ] || skip "this needs root"
command -v apt-get >/dev/null 2>&1 || skip "this needs Debian or Ubuntu"
if ! command -v debootstrap >/dev/null 2>&1; then
	echo "installing debootstrap"
	apt-get update -qq >/dev/null 2>&1 || true
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends debootstrap >/dev/null 2>&1 ||
		skip "debootstrap is not installed; install it (apt-get install debootstrap)"
fi
unshare --net --pid --fork true 2>/dev/null || skip "this machine allows no namespaces"

tmp=$(mktemp -d)
root=$tmp/root
trap 'rm -rf "$tmp"' EXIT
arch=$("$GO" env GOARCH)

# inside runs the script on stdin on the clean root, with a network and processes of its own.
inside() {
	cat >"$root/script"
	unshare --net --pid --fork --mount --mount-proc="$root/proc" chroot "$root" sh -eu /script
}

# first_steps follows the quick start of README.md, as a user who owns nothing. The
# call after the stop is the one that andon dev prints. It then exports the audit log to /tmp/audit,
# and checks it with the installed andon-verify.
first_steps() {
	{
		echo 'cd "$(mktemp -d)"'
		echo 'andon --version'
		echo 'andon dev >log 2>&1 &'
		echo 'n=0; until [ -s andon-data/dev.json ]; do n=$((n + 1)); [ $n -lt 600 ] || { cat log; exit 1; }; sleep 0.1; done'
		echo 'sed -n "/^  curl /,/}. *$/p" log >call'
		echo 'set -x'
		sed -n 's/^\$ andon /andon /p' README.md | sed '/^andon stop /a sh call | grep "a short test"'
		echo 'rm -rf /tmp/audit && mkdir /tmp/audit'
		echo 'andon ledger public-key >/tmp/audit/ledger.pub'
		echo 'andon ledger export -f /tmp/audit/ledger.jsonl'
		echo 'andon-verify -key /tmp/audit/ledger.pub /tmp/audit/ledger.jsonl'
	} >"$root/steps"
	inside <<-'END'
		ip link set lo up
		id visitor >/dev/null 2>&1 || useradd --create-home visitor
		su - visitor -c 'sh -eu /steps'
	END
}

# verify_in runs the andon-verify $2 in the root $1, on the audit log of first_steps.
verify_in() {
	cp "$root/tmp/audit/ledger.pub" "$1/ledger.pub"
	chroot "$1" "$2" -key /ledger.pub - <"$root/tmp/audit/ledger.jsonl"
}

echo "== a clean root"
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
mirror=$(apt-get indextargets --format '$(CODENAME) $(REPO_URI)' 'Created-By: Packages' | sed -n "s/^$suite //p" | head -1)
[ -n "$mirror" ] || skip "apt has no source for $suite"
debootstrap --variant=minbase --include=curl,iproute2,systemd "$suite" "$root" "$mirror" >"$tmp/log" 2>&1 || {
	tail -20 "$tmp/log"
	exit 1
}

echo "== the deb"
"$GO" run ./packaging -o "$tmp/dist" -only "linux/$arch"
grep -q '"andon/cmd/andon-verify"' "$tmp"/dist/*.cdx.json
cp "$tmp"/dist/*.deb "$root/andon.deb"
inside <<'END'
dpkg -i /andon.deb
systemd-analyze verify --man=no andon.service 2>&1 | tee /wrong
test ! -s /wrong
END
first_steps

echo "== the service, by the command of its unit"
inside <<'END'
ip link set lo up
su -s /bin/sh andon -c "$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/andon.service)" >/log 2>&1 &
curl -sS --retry 60 --retry-delay 1 --retry-all-errors --fail http://127.0.0.1:8081/readyz 2>/dev/null || { cat /log; exit 1; }
export ANDON_SERVER=http://127.0.0.1:7070 ANDON_TOKEN=$(cat /var/lib/andon/data/operator.token)
andon status
andon gateways gw-1 | grep "^Version *$(andon version | cut -d' ' -f2)$"
END

echo "== removal keeps the data"
inside <<'END'
dpkg --purge andon
test ! -e /usr/bin/andon
test ! -e /usr/bin/andon-verify
test -s /var/lib/andon/data/ledger.db
END

echo "== make install in a clone"
git clone -q "file://$PWD" "$tmp/clone"
make --no-print-directory -C "$tmp/clone" install GO="$GO" DESTDIR="$root"
first_steps

echo "== the archive in an empty root"
mkdir "$root/empty"
tar -xzf "$tmp"/dist/andon_*_linux_"$arch".tar.gz -C "$root/empty" --strip-components=1
chroot "$root/empty" /andon --version
verify_in "$root/empty" /andon-verify
echo "packages: the deb, the clone and the archive work"

echo "== the image in a container"
GO=$GO sh .ci/test-image.sh "$tmp/dist/image"
