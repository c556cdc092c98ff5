"""Calls a mock provider through LiteLLM, and writes what LiteLLM says each call has cost.

Usage: litellm_costs.py CALLS RESULTS. CALLS is a JSON list of {"function", "arguments"}, and RESULTS
gets a list of {"cost"} or {"error"} in the same order.
"""

import json
import sys

import litellm

litellm.telemetry = False
litellm.suppress_debug_info = True


def find_cost(call):
    try:
        response = getattr(litellm, call["function"])(**call["arguments"])
    except Exception as error:
        return {"error": str(error)[:300]}
    return {"cost": response._hidden_params.get("response_cost")}


with open(sys.argv[1]) as calls, open(sys.argv[2], "w") as results:
    json.dump([find_cost(call) for call in json.load(calls)], results)
