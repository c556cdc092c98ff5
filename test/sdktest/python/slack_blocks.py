"""Checks Slack messages, one JSON object per line of the input, with the validators of Slack's SDK."""

import json
import sys

from slack_sdk.models.blocks import Block


def check_message(message):
    blocks = message["blocks"]
    for block in Block.parse_all(blocks):
        assert block is not None, "a block has an unknown type"
        block.to_dict()

    # The SDK does not check these limits.
    assert 0 < len(message["text"]) <= 4000, "the text is empty or too long"
    assert 0 < len(blocks) <= 50, "there are no blocks, or too many"
    for block in blocks:
        assert "text" not in block or block["text"]["text"], "a section is empty"
        ids = [element["action_id"] for element in block.get("elements", []) if "action_id" in element]
        assert len(ids) == len(set(ids)), "two buttons have the same action ID"


if __name__ == "__main__":
    for line in sys.stdin:
        check_message(json.loads(line))
