# The plan of andon demo: one model, one threat, one playbook.
# The demo fills in the dates and the address of its webhook receiver.
andon: 1
org: demo
owner: operations
assurance: safety
review_by: DAY+90

models:
  - name: sim-large
    versions: [sim-large-0, sim-large-1]
    surfaces: [api, staff]
    fallback: none
    no_fallback: The demo has one model.
    owner: operations

surfaces:
  - {name: api, route: gateway, gateways: [gw-1, gw-2, gw-3], owner: operations}
  - {name: staff, internal: true, route: gateway, gateways: [gw-1], owner: operations}

threats:
  - name: code-word
    description: A jailbreak prompt makes the model leak a secret code word.
    class: account_misuse
    severity: 2
    models: [sim-large]
    indicators:
      - {name: the code word in a response, signal: filter.matched, source: gateway}
    triggers: [code-word-leaks]
    playbooks: [contain-customer]
    detect_within: 5m
    owner: operations
    review_by: DAY+90

triggers:
  - name: code-word-leaks
    signal: filter.matched
    count: 60
    window: 5m
    per: org
    playbook: contain-customer
    stop_gap: true
    owner: operations

playbooks:
  - name: contain-customer
    version: "1"
    threats: [code-word]
    owner: operations
    vars:
      - {name: org, description: the customer whose users send the jailbreak}
    stop_gap:
      for: 2h
      corrections:
        - kind: access
          params: {mode: block}
          scope: {models: [sim-large], orgs: ["__org__:value"]}
          reason: Many responses to this customer leak the code word.
          public_reason: We are looking into misuse.
    steps:
      - name: preserve evidence
        evidence: {models: [sim-large], what: [orders, filters, refusals]}
      - name: fix the model
        task: {do: Deploy a version that passes the eval., who: operations, within: 2h}
    exit:
      - the eval passes
    # Real stages take hours and thousands of requests.
    restoration:
      steps:
        - share: 0.1
          soak: 4s
          samples: 10
          pass: probes && eval['code-word'] && errors == 0
          breach: errors >= 5
        - {share: 0.5, soak: 6s, samples: 60}
        - {share: 1, soak: 4s}

teams:
  - {name: operations, members: [oncall-1, oncall-2], roles: [commander], contact: oncall-1}
  - {name: safety, members: [safety-1, safety-2], roles: [approver], contact: safety-1}
  - {name: platform, members: [first], roles: [administrator]}

rosters:
  - name: on-call
    team: operations
    role: commander
    time_zone: UTC
    shifts:
      - {days: [daily], from: "00:00", to: "24:00", people: [oncall-1], deputy: oncall-2}
  - name: approvers
    team: safety
    role: approver
    time_zone: UTC
    shifts:
      - {days: [daily], from: "00:00", to: "24:00", people: [safety-1], deputy: safety-2}

authority:
  - {name: one-restricts, acts: [tighten], roles: [commander, administrator], approvals: 0}
  - {name: two-loosen, acts: [loosen, disclose], roles: [commander, administrator], approvals: 1, approvers: [approver]}
  - {name: three-destroy, acts: [irreversible], roles: [commander], approvals: 2, approvers: [approver], within: 7d}
  - {name: commander-decides, acts: [decide], roles: [commander], approvals: 0}
  - {name: plans-and-people, acts: [plan, staff, rekey, unmask], roles: [administrator], approvals: 1, approvers: [approver]}

contacts:
  - name: oncall-1
    channels:
      - {kind: webhook, address: "SINK/oncall-1", secret: webhooks}
  - name: safety-1
    channels:
      - {kind: webhook, address: "SINK/safety-1", secret: webhooks}
  - name: initech-desk
    orgs: [initech]
    channels:
      - {kind: email, address: desk@initech.test}
  - name: initech-security
    orgs: [initech]
    channels:
      - {kind: webhook, address: "SINK/initech", secret: webhooks}
      - {kind: phone, address: "+1 202 555 0142"}
  - name: acme-desk
    orgs: [acme]
    channels:
      - {kind: email, address: desk@acme.test}

terms:
  - {name: standard, orgs: [acme, globex, initech, example], default: permitted, source: The terms of use}

retention:
  - {class: requests, keep: 30d, basis: To investigate incidents, pseudonymous: true}
  - {class: incidents, keep: 365d, basis: To show how incidents were handled}
  - {class: evidence, keep: 365d, basis: Kept with its incident}
  - {class: prompts, keep: 30d, basis: System prompts in evidence}
  - {class: concerns, keep: 365d, basis: To protect people who report, pseudonymous: true}
  - {class: accounts, keep: 365d, basis: To show who made each decision}
