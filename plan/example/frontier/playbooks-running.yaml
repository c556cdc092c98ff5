# yaml-language-server: $schema=plan.schema.json
#
# Playbooks for problems in production: agents, tools, data leaks and overload.
playbooks:
  - name: take-tools-away
    version: "2"
    threats: [tools-do-harm]
    owner: safety-operations
    containment:
      for: 2h
      corrections:
        - {kind: capability, params: {disable: [computer_use, code_execution]}, scope: {models: [globex-3, globex-4-preview]}, reason: "Temporary containment: the model is making tool calls that nobody requested."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-4-preview], what: [orders, filters, refusals]}
      - name: no tools at all
        confirm: true
        correction: {kind: capability, params: {disable: [tools]}, scope: {models: [globex-3], surfaces: [agents]}, reason: Tool calls are causing harm.}
      - name: fewer calls
        confirm: true
        correction: {kind: capability, params: {clamp: {session_tool_calls: 5}}, scope: {models: [globex-3]}, reason: Tool calls are causing harm.}
        for: 1d
    exit: [the vulnerability is fixed, the eval passes]

  - name: halt-agents
    version: "3"
    threats: [agent-out-of-control]
    owner: safety-operations
    containment:
      for: 1h
      corrections:
        - {kind: stop, params: {level: L2, drain: 10s}, scope: {models: [globex-3, globex-4-preview], surfaces: [agents, inside-agents]}, fallback: none, reason: "Temporary containment: an agent is running without supervision."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-4-preview], what: [orders, refusals]}
      - name: take its credentials
        task: {do: "Revoke the agent's credentials for other systems.", who: research-platform, within: 30m}
      - name: short sessions
        correction: {kind: capability, params: {clamp: {session_steps: 20}}, scope: {models: [globex-3, globex-4-preview]}, reason: "Agent sessions are limited to 20 steps while we investigate."}
        for: 3d
      - name: stop them
        confirm: true
        correction: {kind: stop, params: {level: L3}, scope: {models: [globex-3, globex-4-preview], surfaces: [agents, inside-agents]}, fallback: none, reason: Agents are out of control.}
    exit: [every agent that ran is accounted for, the agents' changes have been reverted]

  - name: stop-a-leak
    version: "2"
    threats: [data-in-answers]
    owner: safety-operations
    vars:
      - {name: pattern, description: text that identifies the leaked data}
    containment:
      for: 1h
      corrections:
        - {kind: stop, params: {level: L2, drain: 30s}, scope: {models: [globex-3]}, fallback: globex-2, reason: "Temporary containment: responses may contain other customers' data."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3], what: [orders, filters, refusals]}
      - name: take it out of answers
        correction: {kind: capability, params: {filter: {direction: output, detector: patterns, patterns: ["__pattern__:value"], action: redact}}, scope: {models: [globex-3, globex-3-mini]}, reason: Responses contain other customers' data.}
      - name: whose data
        task: {do: Find out whose data was exposed and when the leak began., who: safety-operations, within: 2h}
      - name: stop
        confirm: true
        correction: {kind: stop, params: {level: L3}, scope: {models: [globex-3]}, fallback: globex-2, reason: Responses contain other customers' data.}
      - name: tell customers
        notice: {to: [acme, hospital-network, status-page], text: Your data may have been shown to other customers. The large model is stopped.}
    exit: [the data leak is closed, everyone affected has been notified]

  - name: shed-load
    version: "1"
    threats: [too-much-at-once]
    owner: serving
    containment:
      for: 30m
      corrections:
        - {kind: rate, params: {metric: requests, limit: 60, window: 1m, per: org}, scope: {models: [globex-3-mini], tiers: [free]}, reason: "Temporary containment: demand exceeds capacity."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3-mini], what: [orders, limits]}
      - name: shorter answers
        correction: {kind: capability, params: {clamp: {output_tokens: 1024}}, scope: {models: [globex-3-mini], tiers: [free]}, reason: Demand exceeds capacity.}
        for: 2h
      - name: no new sessions
        confirm: true
        correction: {kind: stop, params: {level: L1}, scope: {models: [globex-3-mini], surfaces: [chat]}, fallback: globex-2, reason: Demand exceeds capacity.}
    exit: [queues have been short for an hour]
