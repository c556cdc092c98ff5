"""Uses Andon's imitation of Slack with Slack's own clients for webhooks, the Web API and Socket Mode."""

import os
import queue
import sys
import urllib.request

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError
from slack_sdk.socket_mode import SocketModeClient
from slack_sdk.socket_mode.response import SocketModeResponse
from slack_sdk.webhook import WebhookClient

origin, bot_token, app_token = sys.argv[1:]
for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
    del os.environ[name]  # The SDK would use a proxy even for loopback.

assert WebhookClient(origin + "/slack").send(text="A test").body == "ok"

web = WebClient(token=bot_token, base_url=origin + "/api/")
workspace = web.auth_test()["team_id"]
posted = web.chat_postMessage(channel="#on-call", text="A test")
web.chat_update(channel=posted["channel"], ts=posted["ts"], text="An edit")
web.chat_postEphemeral(channel=posted["channel"], user="U0ACME", text="An answer")
try:
    web.chat_postMessage(channel="unknown", text="A test")
    sys.exit("an unknown channel was accepted")
except SlackApiError as refusal:
    assert refusal.response["error"] == "channel_not_found"

clicks = queue.Queue()


def acknowledge(client, request):
    client.send_socket_mode_response(SocketModeResponse(envelope_id=request.envelope_id))
    clicks.put(request.payload)


socket = SocketModeClient(app_token=app_token, web_client=web)
socket.socket_mode_request_listeners.append(acknowledge)
try:
    socket.connect()
    urllib.request.urlopen(origin + "/_sink/slack/click", b"value=a-button", timeout=30)
    click = clicks.get(timeout=30)
finally:
    socket.close()
assert click["user"]["team_id"] == workspace
assert click["actions"][0]["value"] == "a-button"
