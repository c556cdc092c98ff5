#!/bin/sh
# test-image.sh [FOLDER]: follows "Run a container" in docs/operations/install.md with podman, and judges by what a
# caller gets. FOLDER has the image's files, as dist/image does. Without it, they are built first.
# The containers have no network, and podman keeps everything in a temporary folder.
set -eu
GO=${GO:-go}
repository=$PWD

skip() {
	echo "not run  the image in a container: $1"
	exit 0
}

fail() {
	echo "FAILED: $1" >&2
	run_podman logs --tail 20 andon >&2 || true
	exit 1
}

run_podman() {
	podman --root "$tmp/storage" --runroot "$tmp/run" --tmpdir "$tmp/podman" --storage-driver vfs \
		--runtime runc --cgroup-manager cgroupfs --events-backend none "$@"
}

clean_up() {
	run_podman rm --all --force --time 0 >/dev/null || true
	rm -rf "$tmp"
}

# docker stands in for that program in the manual's commands. Podman's default limits are higher than some hosts allow.
docker() {
	case $1 in
	build)
		shift
		run_podman build --quiet --build-arg TARGETARCH="$arch" "$@"
		;;
	run)
		shift
		run_podman run --pull never --network none --ulimit nofile=4096:4096 --ulimit nproc=4096:4096 "$@"
		;;
	*)
		run_podman "$@"
		;;
	esac
}

# curl runs in the container's network. Like a published port, 127.0.0.2 does not reach a listener on 127.0.0.1.
curl() {
	nsenter --net --target "$(run_podman inspect --type container --format '{{.State.Pid}}' andon)" \
		curl --silent --show-error --max-time 30 --noproxy '*' \
		--connect-to 127.0.0.1:8080:127.0.0.2:8080 --connect-to 127.0.0.1:7070:127.0.0.2:7070 "$@"
}

# print_block NAME prints the block of the manual that is marked "tested: NAME".
print_block() {
	sed -n "/^<!-- tested: $1 -->\$/,/^\`\`\`\$/p" "$repository/docs/operations/install.md" | sed '1,2d;$d' | grep . ||
		fail "The manual has no block $1."
}

# follow NAME runs a block of the manual in this shell.
follow() {
	echo "-- $1"
	print_block "$1" >block
	. ./block
}

await_port() {
	curl --retry 60 --retry-delay 1 --retry-all-errors --fail "http://127.0.0.1:$1" >/dev/null 2>&1
}

await_gateway() {
	await_port 8081/readyz || fail "The gateway does not become ready."
}

# start_provider starts the simulator, which takes the place of OpenAI.
start_provider() {
	docker exec --detach andon andon serve sim >/dev/null
	await_port 8082/v1/models || fail "The simulator does not start."
}

# expect_response MODEL STATUS TEXT sends the manual's request for a model.
expect_response() {
	print_block request | sed "s/sim-large/$1/; s/^curl /curl --include /" >request
	. ./request >response
	grep -q "^HTTP/1.1 $2" response && grep -q "$3" response ||
		fail "A request for $1 must get status $2 and the text $3, but got: $(cat response)"
}

# expect_hint TEXT ARGUMENTS runs a docker command that must fail with a hint that works in the image.
expect_hint() {
	text=$1
	shift
	! docker "$@" >hint 2>&1 || fail "This command must fail: docker $*"
	grep -q "$text" hint && ! grep -qwE 'sudo|cat' hint || fail "The hint must say $text, without sudo or cat: $(cat hint)"
}

[ "$(id -u)" = 0 ] || skip "this needs root"
sh .ci/want.sh podman=podman runc=runc curl=curl
for program in podman runc curl nsenter; do
	env "$program" --version >/dev/null 2>&1 || skip "$program is not installed"
done
unshare --net --pid --fork true 2>/dev/null || skip "this machine allows no namespaces"

tmp=$(mktemp -d)
trap clean_up EXIT
trap 'exit 1' INT TERM
umask 022
arch=$("$GO" env GOARCH)
mkdir "$tmp/work"
if [ $# = 0 ]; then
	"$GO" run ./packaging -image -only "linux/$arch" -o "$tmp/work/dist"
else
	mkdir "$tmp/work/dist"
	cp -R -p "$1" "$tmp/work/dist/image"
fi
cd "$tmp/work"
ln -s "$repository/packaging" packaging

follow image
follow run
await_gateway
follow key >printed
KEY=$(grep '^ak_' printed) || fail "No API key was printed: $(cat printed)"
expect_response sim-large 200 '"choices"'

follow login >printed
curl --include "$(grep '^http' printed)" >response
grep -qiE '^set-cookie: [^=]*session=[^;]' response || fail "The login link does not log in: $(cat response)"

echo "-- only the container's user can use the token"
expect_hint "user that the container runs as" exec --user 1234 andon andon status
expect_hint "docker exec" run --rm andon status

mkdir andon-config
print_block config | sed 's|https://api.openai.com|http://127.0.0.1:8082|' >andon-config/andon.yaml
export OPENAI_API_KEY=sk-test
follow replace
await_gateway
start_provider
expect_response gpt-5 200 '"choices"'

expect_response gpt-5-mini 404 gpt-5-mini
echo '    - {name: gpt-5-mini, upstream: openai}' >>andon-config/andon.yaml
follow reload
expect_response gpt-5-mini 200 '"choices"'

follow stop
await_gateway
expect_response gpt-5 503 "a short test"
follow replace
await_gateway
expect_response gpt-5 503 "a short test"

follow lift
start_provider
expect_response gpt-5 200 '"choices"'

follow backup
tar -tf andon-backup.tar | grep -q ledger.db || fail "The backup lacks the audit log."

echo "-- andon-verify"
docker exec andon andon ledger public-key >ledger.pub
docker cp ledger.pub andon:/tmp/ledger.pub
docker exec andon andon ledger export -f /tmp/ledger.jsonl
docker exec andon andon-verify -key /tmp/ledger.pub /tmp/ledger.jsonl
echo "image: the manual's commands work"
