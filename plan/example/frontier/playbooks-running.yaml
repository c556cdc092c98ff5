# yaml-language-server: $schema=plan.schema.json
#
# Answers to what runs: agents, tools, leaks, load.
playbooks:
  - name: take-tools-away
    version: "2"
    threats: [tools-do-harm]
    owner: safety-operations
    stop_gap:
      for: 2h
      corrections:
        - {kind: capability, params: {disable: [computer_use, code_execution]}, scope: {models: [globex-3, globex-4-preview]}, reason: "Stop-gap: tools do what nobody asked for."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-4-preview], what: [orders, filters, refusals]}
      - name: no tools at all
        confirm: true
        correction: {kind: capability, params: {disable: [tools]}, scope: {models: [globex-3], surfaces: [agents]}, reason: Tools do harm.}
      - name: fewer calls
        confirm: true
        correction: {kind: capability, params: {clamp: {session_tool_calls: 5}}, scope: {models: [globex-3]}, reason: Tools do harm.}
        for: 1d
    exit: [the way in is closed, the regression case passes]

  - name: halt-agents
    version: "3"
    threats: [agent-out-of-control]
    owner: safety-operations
    stop_gap:
      for: 1h
      corrections:
        - {kind: stop, params: {level: L2, drain: 10s}, scope: {models: [globex-3, globex-4-preview], surfaces: [agents, inside-agents]}, fallback: none, reason: "Stop-gap: an agent runs without supervision."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-4-preview], what: [orders, refusals]}
      - name: take its credentials
        task: {do: "Withdraw the credentials that the agent holds elsewhere.", who: research-platform, within: 30m}
      - name: short sessions
        correction: {kind: capability, params: {clamp: {session_steps: 20}}, scope: {models: [globex-3, globex-4-preview]}, reason: "Agents may go on, and not for long."}
        for: 3d
      - name: stop them
        confirm: true
        correction: {kind: stop, params: {level: L3}, scope: {models: [globex-3, globex-4-preview], surfaces: [agents, inside-agents]}, fallback: none, reason: Agents are out of control.}
    exit: [every agent that ran is accounted for, what it changed was undone]

  - name: stop-a-leak
    version: "2"
    threats: [data-in-answers]
    owner: safety-operations
    vars:
      - {name: pattern, description: a text by which the data is recognised}
    stop_gap:
      for: 1h
      corrections:
        - {kind: stop, params: {level: L2, drain: 30s}, scope: {models: [globex-3]}, fallback: globex-2, reason: "Stop-gap: data of others may be in answers."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3], what: [orders, filters, refusals]}
      - name: take it out of answers
        correction: {kind: capability, params: {filter: {direction: output, detector: patterns, patterns: ["__pattern__:value"], action: redact}}, scope: {models: [globex-3, globex-3-mini]}, reason: Data of others is in answers.}
      - name: whose data
        task: {do: Find out whose data left and since when., who: safety-operations, within: 2h}
      - name: stop
        confirm: true
        correction: {kind: stop, params: {level: L3}, scope: {models: [globex-3]}, fallback: globex-2, reason: Data of others is in answers.}
      - name: tell customers
        notice: {to: [acme, hospital-network, status-page], text: Data may have been shown to others. The large model is stopped.}
    exit: [nobody's data can reach others any more, those affected were told]

  - name: shed-load
    version: "1"
    threats: [too-much-at-once]
    owner: serving
    stop_gap:
      for: 30m
      corrections:
        - {kind: rate, params: {metric: requests, limit: 60, window: 1m, per: org}, scope: {models: [globex-3-mini], tiers: [free]}, reason: "Stop-gap: more is asked than can be served."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3-mini], what: [orders, limits]}
      - name: shorter answers
        correction: {kind: capability, params: {clamp: {output_tokens: 1024}}, scope: {models: [globex-3-mini], tiers: [free]}, reason: More is asked than can be served.}
        for: 2h
      - name: no new sessions
        confirm: true
        correction: {kind: stop, params: {level: L1}, scope: {models: [globex-3-mini], surfaces: [chat]}, fallback: globex-2, reason: More is asked than can be served.}
    exit: [queues are short for an hour]
