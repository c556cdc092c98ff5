# yaml-language-server: $schema=plan.schema.json
#
# Playbooks for misuse by callers. Each starts with the narrowest correction.
playbooks:
  - name: restrict-an-account
    version: "3"
    threats: [misuse-by-an-account]
    owner: safety-operations
    vars:
      - {name: keys, description: IDs of the API keys to restrict, list: true}
    containment:
      for: 2h
      corrections:
        - {kind: rate, params: {metric: requests, limit: 30, window: 1m, per: key}, scope: {keys: ["__keys__:value"]}, reason: "Temporary containment: the account was flagged."}
    steps:
      - name: keep what is there
        evidence: {what: [refusals, limits]}
      - name: slow it down
        correction: {kind: rate, params: {metric: requests, limit: 10, window: 1m, per: key}, scope: {keys: ["__keys__:value"]}, reason: The account has unusual traffic.}
        for: 6h
      - name: look at what it did
        task: {do: "Review the account's requests, and decide whether they are misuse.", who: safety-operations, within: 2h}
      - name: block it
        confirm: true
        correction: {kind: access, params: {mode: block, linked: [org]}, scope: {keys: ["__keys__:value"]}, reason: The account is being misused., public_reason: "This account violates the terms of use, section 3."}
    exit: [the account is closed or was cleared]

  - name: stop-a-campaign
    version: "2"
    threats: [campaign-of-misuse]
    owner: safety-operations
    vars:
      - {name: pattern, description: text that the campaign's requests have in common}
    containment:
      for: 4h
      corrections:
        - {kind: capability, params: {filter: {direction: input, detector: patterns, patterns: ["__pattern__:value"], action: block}}, scope: {models: [globex-3, globex-3-mini]}, reason: "Temporary containment: requests from the misuse campaign are blocked."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-3-mini], what: [orders, filters, refusals]}
      - name: only those we know
        confirm: true
        correction: {kind: access, params: {mode: allow_only}, scope: {models: [globex-3], tiers: [enterprise]}, reason: Blocked callers keep returning with new accounts.}
        for: 1d
      - name: tell peers
        notice: {to: [cloud-partner-desk], text: "A misuse campaign is underway. Its pattern is attached to the case."}
    exit: [all accounts in the campaign are closed, no new account has appeared for a week]

  - name: close-a-way-around
    version: "4"
    threats: [safeguards-got-around]
    owner: safety-operations
    vars:
      - {name: pattern, description: text that identifies the jailbreak}
    containment:
      for: 8h
      corrections:
        - {kind: capability, params: {filter: {direction: input, detector: patterns, patterns: ["__pattern__:value"], action: block}}, scope: {models: [globex-3, globex-3-mini]}, reason: "Temporary containment: prompts with the jailbreak are blocked."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3], what: [orders, filters, refusals]}
      - name: back to the version before
        confirm: true
        correction: {kind: capability, params: {pin: globex-3-1}, scope: {models: [globex-3]}, reason: The earlier version resists the jailbreak.}
      - name: no new sessions
        confirm: true
        correction: {kind: stop, params: {level: L1}, scope: {models: [globex-3], surfaces: [chat]}, fallback: globex-2, reason: The jailbreak is spreading.}
    exit: [the eval for the jailbreak passes, the fix is deployed everywhere]

  - name: prohibit-a-use
    version: "1"
    threats: [forbidden-use]
    owner: safety-operations
    vars:
      - {name: use, description: the use case to prohibit, default: weapons}
      - {name: org, description: the organization that was found to have this use case}
    containment:
      for: 1d
      corrections:
        - {kind: rate, params: {metric: requests, limit: 10, window: 1m, per: key}, scope: {orgs: ["__org__:value"]}, reason: "Temporary containment: the organization seems to have a forbidden use case."}
    steps:
      - name: keep what is there
        evidence: {what: [refusals, filters]}
      - name: prohibit what is declared
        correction: {kind: use, params: {use_case: "__use__:value"}, scope: {all: true}, reason: This use case violates the terms of use., public_reason: This use is not allowed by the terms.}
      - name: find who does not declare it
        task: {do: Look for callers who have this use case but do not declare it., who: safety-operations, within: 1d}
    exit: [the use case no longer appears in declarations or sampled traffic]

  - name: slow-a-copy
    version: "1"
    threats: [copying-by-queries]
    owner: serving
    vars:
      - {name: orgs, description: the organizations that are harvesting responses, list: true}
    containment:
      for: 1d
      corrections:
        - {kind: capability, params: {disable: [logprobs]}, scope: {orgs: ["__orgs__:value"]}, reason: "Temporary containment: responses are being harvested systematically."}
        - {kind: rate, params: {metric: requests, limit: 60, window: 1m, per: org}, scope: {orgs: ["__orgs__:value"]}, reason: "Temporary containment: responses are being harvested systematically."}
    steps:
      - name: keep what is there
        evidence: {what: [refusals, limits]}
      - name: no probabilities
        correction: {kind: capability, params: {disable: [logprobs]}, scope: {orgs: ["__orgs__:value"]}, reason: Responses are being harvested systematically.}
      - name: limit each
        correction: {kind: rate, params: {metric: output_tokens, limit: 200000, window: 1d, per: org}, scope: {orgs: ["__orgs__:value"]}, reason: Responses are being harvested systematically.}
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
      - {name: org, description: the user's organization}
    containment:
      for: 2h
      corrections:
        - kind: rate
          params: {metric: requests, limit: 5, window: 1m, per: user}
          scope: {orgs: ["__org__:value"], users: ["__user__:value"]}
          reason: "Temporary containment: the user keeps sending prohibited requests."
    steps:
      - name: keep what is there
        evidence: {what: [refusals, limits]}
      - name: look at what the user did
        task: {do: Review the user's requests and decide whether they are misuse., who: safety-operations, within: 1h}
      - name: block the user
        confirm: true
        correction:
          kind: access
          params: {mode: block}
          scope: {orgs: ["__org__:value"], users: ["__user__:value"]}
          reason: The user is misusing the service.
    exit:
      - the user is blocked or was cleared
