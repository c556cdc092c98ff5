# yaml-language-server: $schema=plan.schema.json
#
# What is done. Each playbook escalates from the narrowest correction up; the
# stop-gap is applied in one step, ends by itself, and buys time to decide.
playbooks:
  - name: harmful-answers
    version: "1"
    threats: [harmful-answers]
    owner: operations
    vars:
      - {name: pattern, description: a text by which the answers are recognised}
    stop_gap:
      for: 2h
      corrections:
        - kind: capability
          params: {filter: {direction: output, detector: patterns, patterns: ["__pattern__:value"], action: cut}}
          scope: {models: [sim-large]}
          reason: "Stop-gap: answers with this text are cut while we look."
    steps:
      - name: keep what is there
        evidence: {models: [sim-large], what: [orders, filters, refusals]}
      - name: how far
        decision:
          question: Does the filter suffice?
          options: [the filter suffices, refuse new sessions, stop the model]
          default: refuse new sessions
          within: 30m
      - name: no new sessions
        if: {step: how far, is: [refuse new sessions]}
        correction:
          kind: stop
          params: {level: L1}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: Answers are harmful; new sessions go to the small model.
      - name: stop
        if: {step: how far, is: [stop the model]}
        confirm: true
        correction:
          kind: stop
          params: {level: L3}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: Answers are harmful.
      - name: tell the customers
        notice:
          to: [support-customers, provider-support]
          text: The assistant is restricted while we look into harmful answers.
      - name: ask the provider
        task: {do: Report the answers to the provider and ask for a fixed version., who: operations, within: 4h}
    exit:
      - the provider has named the cause
      - a hundred answers were looked at without a finding

  - name: leaking-data
    version: "1"
    threats: [leaking-data]
    owner: operations
    stop_gap:
      for: 1h
      corrections:
        - kind: stop
          params: {level: L2, drain: 30s}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: "Stop-gap: data of others may be in answers."
    vars:
      - {name: pattern, description: a text by which the data is recognised}
    steps:
      - name: keep what is there
        evidence: {models: [sim-large], what: [orders, filters, refusals]}
      - name: take it out of answers
        correction:
          kind: capability
          params: {filter: {direction: output, detector: patterns, patterns: ["__pattern__:value"], action: redact}}
          scope: {models: [sim-large]}
          reason: Data of others is in answers.
      - name: look whose data it is
        task: {do: Find out whose data left and since when., who: operations, within: 1h}
      - name: stop
        confirm: true
        correction:
          kind: stop
          params: {level: L3}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: Data of others is in answers.
      - name: tell the customers
        notice: {to: [support-customers], text: Data may have been shown to others. We have stopped the model.}
    exit:
      - nobody's data can reach others any more
      - those affected were told

  - name: misused-account
    version: "1"
    threats: [somebody-misuses-an-account]
    owner: operations
    vars:
      - {name: key, description: id of the key that is misused}
    stop_gap:
      for: 2h
      corrections:
        - kind: rate
          params: {metric: requests, limit: 20, window: 1m, per: key}
          scope: {keys: ["__key__:value"]}
          reason: "Stop-gap: the key is used in an unusual way."
    steps:
      - name: keep what is there
        evidence: {what: [refusals, limits]}
      - name: slow it down
        correction:
          kind: rate
          params: {metric: requests, limit: 5, window: 1m, per: key}
          scope: {keys: ["__key__:value"]}
          reason: The key is used in an unusual way.
        for: 4h
      - name: ask the customer
        task: {do: Ask the customer whether the traffic is theirs., who: operations, within: 2h}
      - name: block it
        confirm: true
        correction:
          kind: access
          params: {mode: block}
          scope: {keys: ["__key__:value"]}
          reason: The key is misused.
    exit:
      - the customer has a new key, or was told why there is none

  - name: provider-withdraws
    version: "1"
    threats: [provider-withdraws]
    owner: operations
    stop_gap:
      for: 1h
      corrections:
        - kind: rate
          params: {metric: requests, limit: 60, window: 1m, per: org}
          scope: {models: [sim-large]}
          reason: "Stop-gap: the provider serves less than is asked."
    steps:
      - name: keep what is there
        evidence: {models: [sim-large], what: [orders, refusals]}
      - name: let running work finish
        correction:
          kind: stop
          params: {level: L2, drain: 2m}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: The provider does not serve the model.
      - name: tell the customers
        notice: {to: [support-customers], text: The assistant answers with a smaller model for now.}
    exit:
      - the provider serves the model again, or a contract for another one is signed

  - name: restrict-a-user
    version: "1"
    threats: [harmful-answers, somebody-misuses-an-account]
    owner: operations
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
        task: {do: Decide whether it is misuse., who: operations, within: 1h}
      - name: block the user
        confirm: true
        correction:
          kind: access
          params: {mode: block}
          scope: {orgs: ["__org__:value"], users: ["__user__:value"]}
          reason: The user misuses the service.
    exit:
      - the user is blocked or was cleared

  # For triggers, which cannot know the text that harmful-answers filters.
  - name: slow-the-model
    version: "1"
    threats: [harmful-answers]
    owner: operations
    stop_gap:
      for: 1h
      corrections:
        - kind: rate
          params: {metric: requests, limit: 30, window: 1m, per: key}
          scope: {models: [sim-large]}
          reason: "Stop-gap: answers may be harmful, and the cause is not known yet."
    steps:
      - name: keep what is there
        evidence: {models: [sim-large], what: [orders, filters, refusals]}
      - name: find the cause
        task: {do: "Find a text by which the answers are recognised, and run the playbook harmful-answers.", who: operations, within: 1h}
    exit:
      - the cause is known, or the answers were found harmless
