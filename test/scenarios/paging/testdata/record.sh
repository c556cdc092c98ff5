#!/bin/bash
# Plays story.txt with a released program, and prints what its webhook gets within 15 seconds of each line.
# It needs curl, jq and the local ports 28401 to 28406. The agents' commands are only text in a hook's check.
#
#   bash record.sh /path/to/andon > webhook-0.5.jsonl
set -euf
program=$(realpath "$1")
story=$(realpath "$(dirname "$0")/story.txt")
folder=$(mktemp -d)
trap 'kill $(jobs -p); wait; rm -r "$folder"' EXIT
cd "$folder"

secret=whsec_$(head -c 32 /dev/urandom | base64)
cat > andon.yaml <<END
control:
  listen: 127.0.0.1:28401
  bus_listen: 127.0.0.1:28402
  alerts: [{name: receiver, url: "http://127.0.0.1:28406", secret: "$secret", details: true}]
gateway:
  listen: 127.0.0.1:28403
  admin: 127.0.0.1:28404
  hooks: {agents: true}
  upstreams: [{name: sim, wire: all, base_url: "http://127.0.0.1:28405"}]
  models:
    - {name: sim-large, upstream: sim, fallback: sim-small}
    - {name: sim-small, upstream: sim}
END
"$program" serve sim --listen 127.0.0.1:28405 > /dev/null &
"$program" serve sim sink --listen 127.0.0.1:28406 --secret "$secret" > /dev/null &
"$program" serve --data data > /dev/null &
curl -fs --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:28404/readyz > /dev/null
export ANDON_SERVER=http://127.0.0.1:28401 ANDON_TOKEN=$(cat data/operator.token)

andon() { "$program" "$@"; }
post() { curl -sS -o /dev/null -H "Authorization: Bearer $1" -H 'Content-Type: application/json' "$2" -d "$3"; }
call_tool() {
	post "${keys[0]}" http://127.0.0.1:28403/andon/hooks/claude-code \
		'{"hook_event_name":"PreToolUse","session_id":"'"$1"'","tool_name":"Bash","tool_input":{"command":"'"${*:2}"'"}}'
}
send_alert() {
	post "$ANDON_TOKEN" $ANDON_SERVER/api/v1/signals/alertmanager \
		'{"alerts":[{"status":"'"$1"'","labels":{"alertname":"QueueFull","severity":"critical"},"fingerprint":"critical","startsAt":"'"$began"'"}]}'
}
send_requests() {
	for i in $(seq 60); do
		post "${keys[i % 3]}" http://127.0.0.1:28403/v1/chat/completions \
			'{"model":"sim-large","messages":[{"role":"user","content":"sim: '"$1"'"}]}'
		sleep 0.5
	done
}

began=$(date -u +%FT%TZ)
keys=()
for org in acme globex initech; do
	keys+=("$(andon keys create --org $org -o json | jq -r .secret)")
done
seen=0
while read -r line; do
	$line >&2 < /dev/null
	sleep 15
	curl -fsS http://127.0.0.1:28406/_sink/requests > got.json
	jq -c --arg step "$line" "{step: \$step, events: [.requests[$seen:][].payload]}" got.json
	seen=$(jq '.requests | length' got.json)
done < "$story"
