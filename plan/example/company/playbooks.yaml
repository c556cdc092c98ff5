# yaml-language-server: $schema=plan.schema.json
#
# How to respond to each threat. A playbook's steps go from the narrowest correction to the broadest.
# Its containment is a temporary first response that you apply with one command while you investigate.
playbooks:
  - name: harmful-answers
    version: "1"
    threats: [harmful-answers]
    owner: operations
    vars:
      - {name: pattern, description: text that identifies the harmful responses}
    containment:
      for: 2h
      corrections:
        - kind: capability
          params: {filter: {direction: output, detector: patterns, patterns: ["__pattern__:value"], action: cut}}
          scope: {models: [sim-large]}
          reason: "Temporary containment: responses with this text are cut off while we investigate."
    steps:
      - name: keep what is there
        evidence: {models: [sim-large], what: [orders, filters, refusals]}
      - name: how far
        decision:
          question: Is the filter enough to stop the harmful responses?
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
          reason: Responses are harmful, so new sessions go to the small model.
      - name: stop
        if: {step: how far, is: [stop the model]}
        confirm: true
        correction:
          kind: stop
          params: {level: L3}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: The model is producing harmful responses.
      - name: tell the customers
        notice:
          to: [support-customers, provider-support]
          text: The assistant is restricted while we investigate harmful responses.
      - name: ask the provider
        task: {do: Report the harmful responses to the provider and ask for a fixed version., who: operations, within: 4h}
    exit:
      - the provider has identified the cause
      - a review of 100 responses found nothing harmful

  - name: leaking-data
    version: "1"
    threats: [leaking-data]
    owner: operations
    containment:
      for: 1h
      corrections:
        - kind: stop
          params: {level: L2, drain: 30s}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: "Temporary containment: responses may contain other customers' data."
    vars:
      - {name: pattern, description: text that identifies the leaked data}
    steps:
      - name: keep what is there
        evidence: {models: [sim-large], what: [orders, filters, refusals]}
      - name: take it out of answers
        correction:
          kind: capability
          params: {filter: {direction: output, detector: patterns, patterns: ["__pattern__:value"], action: redact}}
          scope: {models: [sim-large]}
          reason: Responses contain other customers' data.
      - name: look whose data it is
        task: {do: Find out whose data was exposed and when the leak began., who: operations, within: 1h}
      - name: stop
        confirm: true
        correction:
          kind: stop
          params: {level: L3}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: Responses contain other customers' data.
      - name: tell the customers
        notice: {to: [support-customers], text: Your data may have been shown to other customers. We have stopped the model.}
    exit:
      - the data leak is closed
      - everyone affected has been notified

  - name: misused-account
    version: "1"
    threats: [somebody-misuses-an-account]
    owner: operations
    vars:
      - {name: key, description: ID of the misused API key}
    containment:
      for: 2h
      corrections:
        - kind: rate
          params: {metric: requests, limit: 20, window: 1m, per: key}
          scope: {keys: ["__key__:value"]}
          reason: "Temporary containment: the API key has unusual traffic."
    steps:
      - name: keep what is there
        evidence: {what: [refusals, limits]}
      - name: slow it down
        correction:
          kind: rate
          params: {metric: requests, limit: 5, window: 1m, per: key}
          scope: {keys: ["__key__:value"]}
          reason: The API key has unusual traffic.
        for: 4h
      - name: ask the customer
        task: {do: Ask the customer whether the traffic is theirs., who: operations, within: 2h}
      - name: block it
        confirm: true
        correction:
          kind: access
          params: {mode: block}
          scope: {keys: ["__key__:value"]}
          reason: The API key is being misused.
    exit:
      - the customer has a new API key, or has been told why they will not get one

  - name: provider-withdraws
    version: "1"
    threats: [provider-withdraws]
    owner: operations
    containment:
      for: 1h
      corrections:
        - kind: stop
          params: {level: L2, drain: 2m}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: "Temporary containment: the fallback serves requests while the provider fails."
    steps:
      - name: keep what is there
        evidence: {models: [sim-large], what: [orders, refusals]}
      - name: let running work finish
        correction:
          kind: stop
          params: {level: L2, drain: 2m}
          scope: {models: [sim-large]}
          fallback: sim-small
          reason: The model is unavailable at the provider.
      - name: tell the customers
        notice: {to: [support-customers], text: The assistant is temporarily using a smaller model.}
    exit:
      - the provider serves the model again, or a contract for another one is signed

  - name: restrict-a-user
    version: "1"
    threats: [harmful-answers, somebody-misuses-an-account]
    owner: operations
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
        task: {do: Review the user's requests and decide whether they are misuse., who: operations, within: 1h}
      - name: block the user
        confirm: true
        correction:
          kind: access
          params: {mode: block}
          scope: {orgs: ["__org__:value"], users: ["__user__:value"]}
          reason: The user is misusing the service.
    exit:
      - the user is blocked or was cleared

  # Triggers use this playbook, because they cannot supply the pattern that harmful-answers needs.
  - name: slow-the-model
    version: "1"
    threats: [harmful-answers]
    owner: operations
    containment:
      for: 1h
      corrections:
        - kind: rate
          params: {metric: requests, limit: 30, window: 1m, per: key}
          scope: {models: [sim-large]}
          reason: "Temporary containment: responses may be harmful, and the cause is not known yet."
    steps:
      - name: keep what is there
        evidence: {models: [sim-large], what: [orders, filters, refusals]}
      - name: find the cause
        task: {do: "Find text that identifies the harmful responses, then run the playbook harmful-answers.", who: operations, within: 1h}
    exit:
      - the cause is known, or the responses turned out to be harmless
