# yaml-language-server: $schema=plan.schema.json
#
# An example plan for a developer of frontier models. This file lists the models, the routes to them,
# hosting partners and fallbacks. Replace the names, dates, figures and addresses with your own.
# Run "andon plan check" to see what is missing.
andon: 1
org: globex
owner: safety-operations
assurance: internal-audit
review_by: DAY+90

# The fix for a SEV-1 incident must pass enough runs of each eval (299) to show that it fails less
# than 1% of the time. For other incidents, the default is 5%.
max_failure_rates: {1: 1%}

# A playbook's exit conditions become criteria of the corrections from its steps. Until they are met,
# such a correction does not expire, and lifting it needs --override-criteria.
restoration_criteria: {binding: true}

# "andon restore" restores access in these stages. Each stage inherits soak, samples,
# pass and breach from the previous stage, unless it sets its own.
# The hospital is safety-critical, so it returns only in the last stage.
restoration:
  steps:
    - surfaces: [inside-agents]
      soak: 1h
      samples: 100
      pass: probes && error_rate < 0.02 && finds == 0
      breach: finds >= 5 || errors >= 5 && error_rate > 0.1
    - {share: 0.1, by: org, soak: 4h}
    - {share: 0.5}
    - {share: 1, soak: 24h}

models:
  - name: globex-4-preview
    description: An unreleased model that only researchers and internal agents can use.
    versions: [globex-4-preview-1]
    surfaces: [research, inside-agents]
    fallback: none
    no_fallback: Research can wait, and an operator can move internal agents to globex-3.
    owner: research-platform
  - name: globex-3
    description: The large model, available to all customers.
    versions: [globex-3-1, globex-3-2]
    derivatives:
      - {name: globex-3-latest, kind: alias}
      - {name: globex-3-legal, kind: fine-tune}
      - {name: globex-3-legal-brief, kind: adapter, of: globex-3-legal}
      - {name: globex-3-distilled, kind: distillation}
    surfaces: [api, chat, agents, batch, inside-agents, partner-cloud]
    fallback: generation-2
    owner: serving
  - name: globex-3-mini
    description: The small model, available to all customers and on the partner's cloud.
    versions: [globex-3-mini-1, globex-3-mini-2]
    surfaces: [api, chat, batch, inside-agents, partner-cloud]
    fallback: generation-2
    owner: serving
  - name: globex-2
    description: The previous generation, kept running as a fallback.
    versions: [globex-2-7]
    surfaces: [api, chat, inside-agents]
    fallback: none
    no_fallback: This model is the last fallback. If it is stopped, callers get an error that explains why.
    owner: serving

surfaces:
  - {name: api, route: gateway, gateways: [gw-eu-1, gw-eu-2, gw-us-1, gw-us-2], owner: serving}
  - {name: chat, route: gateway, gateways: [gw-eu-1, gw-us-1], owner: serving}
  - {name: agents, route: gateway, gateways: [gw-us-1, gw-us-2], owner: serving}
  - {name: batch, route: gateway, gateways: [gw-us-2], owner: serving}
  - {name: research, internal: true, route: gateway, gateways: [gw-inside-1], owner: research-platform}
  - {name: inside-agents, internal: true, route: gateway, gateways: [gw-inside-1], owner: research-platform}
  - {name: partner-cloud, route: partner, partner: cloud-partner, owner: partnerships}

partners:
  - name: cloud-partner
    contacts: [cloud-partner-desk]
    controls: [stop, access, rate, capability, use]
    within: 15m

fallbacks:
  - name: generation-2
    model: globex-2
    for: [globex-3, globex-3-mini]
    capacity: 4000
    # List the threats that also affect this fallback. The plan check reports each shared flaw.
    shares_with: []
    differences: Shorter context, no computer use, weaker at mathematics. It refuses more often.

dependants:
  - name: hospital-network
    orgs: [hospital-network]
    models: [globex-3]
    criticality: safety
    fallback_first: true
    fallback: generation-2
    notice: 30m
    contacts: [hospital-duty-desk]
  - name: acme
    orgs: [acme, acme-labs]
    models: [globex-3, globex-3-mini]
    criticality: high
    fallback_first: true
    fallback: generation-2
    notice: 15m
    contacts: [acme-operations]
  - name: free-users
    orgs: [free]
    models: [globex-3-mini]
    criticality: low
    fallback: generation-2
    contacts: [status-page]

terms:
  - name: enterprise
    orgs: [acme, acme-labs]
    default: permitted
    source: Enterprise agreement, version 6, section 11
    clauses:
      - {kinds: [L4+], word: notice, notice: 1h, section: "11.4"}
      - {kinds: [capability], word: permitted, section: "11.2"}
  - name: health
    orgs: [hospital-network]
    default: notice
    source: Agreement on critical use, section 4
    clauses:
      - {kinds: [L3+], word: notice, notice: 30m, section: "4.2"}
      - {kinds: [stop, access, rate, capability, use], word: permitted, section: "4.1"}
  - name: free-terms
    orgs: [free]
    default: permitted
    source: Terms of use, section 3

retention:
  - {class: requests, keep: 90d, basis: "Legitimate interest in preventing misuse; record of processing, entry 2", pseudonymous: true}
  - {class: incidents, keep: 3650d, basis: Obligation to document serious incidents}
  - {class: evidence, keep: 3650d, basis: Kept with the incident that it belongs to}
  - {class: prompts, keep: 365d, basis: System prompts in evidence are needed to investigate incidents}
  - {class: concerns, keep: 1825d, basis: Protection of staff who raise concerns, pseudonymous: true}
  - {class: accounts, keep: 730d, basis: Operator accounts are kept for two years after they are closed}

# Laws and contracts that require you to report incidents. Ask your lawyers which ones apply to you.
# "andon filings regimes" lists the built-in ones.
regimes:
  - {name: eu-gpai-code, owner: incident-command}
  - {name: eu-gdpr, owner: incident-command}
  - {name: us-ca-sb53, owner: incident-command}
  - {name: us-ny-raise, owner: incident-command}
  - {name: us-il-sb315, owner: incident-command}
