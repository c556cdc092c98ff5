#!/bin/sh
# want.sh PROGRAM=PACKAGE...: installs Debian's packages for the programs that are missing, where
# this user may. A server among them is not started, now or with the system.
list=
for want in "$@"; do
	program=${want%%=*}
	command -v "$program" >/dev/null 2>&1 || [ -x "/usr/sbin/$program" ] ||
		ls /usr/lib/postgresql/*/bin/"$program" >/dev/null 2>&1 || list="$list $want"
done
[ -n "$list" ] && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1 || exit 0
policy=/usr/sbin/policy-rc.d # what Debian asks before it starts a service
if [ ! -e $policy ]; then
	trap 'rm -f $policy' EXIT
	trap 'exit 1' INT TERM
	printf '#!/bin/sh\nexit 101\n' >$policy
	chmod 755 $policy
fi
apt-get update -qq >/dev/null 2>&1
for want in $list; do
	program=${want%%=*} package=${want#*=}
	echo "installing $package"
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$package" >/dev/null 2>&1 ||
		echo "cannot install $package"
	for service in "$program" "$package"; do
		[ ! -e "/etc/init.d/$service" ] || update-rc.d "$service" disable >/dev/null 2>&1
	done
done
exit 0
