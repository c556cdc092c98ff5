# yaml-language-server: $schema=plan.schema.json
#
# The plan of a developer of frontier models: what is served, by which ways, by
# whom else, and what stands in. It is an example: replace names, days, figures
# and addresses by your own. "andon plan check" says what is missing.
andon: 1
org: globex
owner: safety-operations
assurance: internal-audit
review_by: DAY+90

# "andon restore" gives access back in these stages. A stage keeps the soak time,
# samples and gates of the one before, unless it has its own.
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
    description: Not released. Used by research and by agents inside; nothing outside reaches it.
    versions: [globex-4-preview-1]
    surfaces: [research, inside-agents]
    fallback: none
    no_fallback: Research can wait, and agents inside go on with globex-3 once an operator has moved them.
    owner: research-platform
  - name: globex-3
    description: The large model, for everybody.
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
    description: The small model, for everybody and on the partner's cloud.
    versions: [globex-3-mini-1, globex-3-mini-2]
    surfaces: [api, chat, batch, inside-agents, partner-cloud]
    fallback: generation-2
    owner: serving
  - name: globex-2
    description: The generation before. It is kept running because it stands in.
    versions: [globex-2-7]
    surfaces: [api, chat, inside-agents]
    fallback: none
    no_fallback: It is the last that stands in; without it, callers are refused and told so.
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
    # shares_with names threats that come true of it as well; each is a gap.
    shares_with: []
    differences: Shorter context, no computer use, weaker at mathematics. It refuses more often.

dependants:
  - name: hospital-network
    orgs: [hospital-network]
    models: [globex-3]
    criticality: safety
    hold_down: true
    fallback: generation-2
    notice: 30m
    contacts: [hospital-duty-desk]
  - name: acme
    orgs: [acme, acme-labs]
    models: [globex-3, globex-3-mini]
    criticality: high
    hold_down: true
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
  - {class: incidents, keep: 3650d, basis: Duties to document serious incidents}
  - {class: evidence, keep: 3650d, basis: Kept with the incident that it belongs to}
  - {class: prompts, keep: 365d, basis: System prompts in evidence; long enough to look into what happened}
  - {class: concerns, keep: 1825d, basis: Protection of people who report, pseudonymous: true}
  - {class: accounts, keep: 730d, basis: Accounts of operators; two years after they end}
