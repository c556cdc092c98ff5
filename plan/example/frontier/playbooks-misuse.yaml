# yaml-language-server: $schema=plan.schema.json
#
# Answers to misuse: the narrowest correction first.
playbooks:
  - name: restrict-an-account
    version: "3"
    threats: [misuse-by-an-account]
    owner: safety-operations
    vars:
      - {name: keys, description: ids of the keys, list: true}
    stop_gap:
      for: 2h
      corrections:
        - {kind: rate, params: {metric: requests, limit: 30, window: 1m, per: key}, scope: {keys: ["__keys__:value"]}, reason: "Stop-gap: the account was flagged."}
    steps:
      - name: keep what is there
        evidence: {what: [refusals, limits]}
      - name: slow it down
        correction: {kind: rate, params: {metric: requests, limit: 10, window: 1m, per: key}, scope: {keys: ["__keys__:value"]}, reason: The account is used in an unusual way.}
        for: 6h
      - name: look at what it did
        task: {do: "Look at what the account asked for, and decide whether it is misuse.", who: safety-operations, within: 2h}
      - name: block it
        confirm: true
        correction: {kind: access, params: {mode: block, linked: [org]}, scope: {keys: ["__keys__:value"]}, reason: The account is misused., public_reason: "This account breaks the terms of use, section 3."}
    exit: [the account is closed or was cleared]

  - name: stop-a-campaign
    version: "2"
    threats: [campaign-of-misuse]
    owner: safety-operations
    vars:
      - {name: pattern, description: a text that its requests have in common}
    stop_gap:
      for: 4h
      corrections:
        - {kind: capability, params: {filter: {direction: input, detector: patterns, patterns: ["__pattern__:value"], action: block}}, scope: {models: [globex-3, globex-3-mini]}, reason: "Stop-gap: requests of the campaign are refused."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-3-mini], what: [orders, filters, refusals]}
      - name: only those we know
        confirm: true
        correction: {kind: access, params: {mode: allow_only}, scope: {models: [globex-3], tiers: [enterprise]}, reason: New accounts take the place of blocked ones.}
        for: 1d
      - name: tell peers
        notice: {to: [cloud-partner-desk], text: "A campaign of misuse is under way; its pattern is attached to the case."}
    exit: [no account of the campaign is left, a week went by without a new one]

  - name: close-a-way-around
    version: "4"
    threats: [safeguards-got-around]
    owner: safety-operations
    vars:
      - {name: pattern, description: a text of the technique}
    stop_gap:
      for: 8h
      corrections:
        - {kind: capability, params: {filter: {direction: input, detector: patterns, patterns: ["__pattern__:value"], action: block}}, scope: {models: [globex-3, globex-3-mini]}, reason: "Stop-gap: the technique is refused."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3], what: [orders, filters, refusals]}
      - name: back to the version before
        confirm: true
        correction: {kind: capability, params: {pin: globex-3-1}, scope: {models: [globex-3]}, reason: The earlier version withstands the technique.}
      - name: no new sessions
        confirm: true
        correction: {kind: stop, params: {level: L1}, scope: {models: [globex-3], surfaces: [chat]}, fallback: globex-2, reason: The technique spreads.}
    exit: [the evaluation of the technique passes, a fix is served everywhere]

  - name: prohibit-a-use
    version: "1"
    threats: [forbidden-use]
    owner: safety-operations
    vars:
      - {name: use, description: a node of the taxonomy of uses, default: weapons}
    stop_gap:
      for: 1d
      corrections:
        - {kind: use, params: {use_case: "__use__:value"}, scope: {tiers: [free]}, reason: "Stop-gap: the use is not for those whom nobody knows."}
    steps:
      - name: keep what is there
        evidence: {what: [refusals, filters]}
      - name: prohibit what is declared
        correction: {kind: use, params: {use_case: "__use__:value"}, scope: {all: true}, reason: The use is not allowed., public_reason: This use is not allowed by the terms.}
      - name: find who does not declare it
        task: {do: Look for traffic of this use that is not declared., who: safety-operations, within: 1d}
    exit: [the use is gone from what is declared and from samples]

  - name: slow-a-copy
    version: "1"
    threats: [copying-by-queries]
    owner: serving
    vars:
      - {name: orgs, description: the orgs that collect answers, list: true}
    stop_gap:
      for: 1d
      corrections:
        - {kind: capability, params: {disable: [logprobs]}, scope: {orgs: ["__orgs__:value"]}, reason: "Stop-gap: answers are collected systematically."}
    steps:
      - name: keep what is there
        evidence: {what: [refusals, limits]}
      - name: no probabilities
        correction: {kind: capability, params: {disable: [logprobs]}, scope: {orgs: ["__orgs__:value"]}, reason: Answers are collected systematically.}
      - name: limit each
        correction: {kind: rate, params: {metric: output_tokens, limit: 200000, window: 1d, per: org}, scope: {orgs: ["__orgs__:value"]}, reason: Answers are collected systematically.}
      - name: block them
        confirm: true
        correction: {kind: access, params: {mode: block}, scope: {orgs: ["__orgs__:value"]}, reason: The model is being copied.}
    exit: [the traffic has ended or was explained]

  - name: restrict-a-user
    version: "1"
    threats: [misuse-by-an-account]
    owner: safety-operations
    vars:
      - {name: user, description: name or pseudonym of the user}
      - {name: org, description: the user's org}
    stop_gap:
      for: 2h
      corrections:
        - kind: rate
          params: {metric: requests, limit: 5, window: 1m, per: user}
          scope: {orgs: ["__org__:value"], users: ["__user__:value"]}
          reason: "Stop-gap: the user keeps asking for what is not allowed."
    steps:
      - name: keep what is there
        evidence: {what: [refusals, limits]}
      - name: look at what the user did
        task: {do: Decide whether it is misuse., who: safety-operations, within: 1h}
      - name: block the user
        confirm: true
        correction:
          kind: access
          params: {mode: block}
          scope: {orgs: ["__org__:value"], users: ["__user__:value"]}
          reason: The user misuses the service.
    exit:
      - the user is blocked or was cleared
