# yaml-language-server: $schema=plan.schema.json
#
# The plan of a small company that buys models. It is an example: replace the
# names, the days and the addresses by your own, and keep what you can stand by.
# "andon plan check" says what is missing before you can rely on it.
andon: 1
org: acme
owner: operations
assurance: board
review_by: DAY+180

# What is served. The names are those that gateways and corrections use.
models:
  - name: sim-large
    description: The model behind the help desk and the writing assistant.
    versions: [sim-large-1]
    surfaces: [help-desk, writing]
    fallback: small-for-large
    owner: operations
  - name: sim-small
    description: A smaller model; it stands in for the large one.
    versions: [sim-small-1]
    surfaces: [help-desk, writing]
    fallback: none
    no_fallback: The help desk can be staffed by people for a day, and the writing assistant can wait.
    owner: operations

# The ways to a model. A way that no gateway stands in is a gap.
surfaces:
  - name: help-desk
    route: gateway
    gateways: [gw-1]
    owner: operations
  - name: writing
    internal: true
    route: gateway
    gateways: [gw-1]
    owner: operations

fallbacks:
  - name: small-for-large
    model: sim-small
    for: [sim-large]
    capacity: 20
    differences: Shorter answers, and no long documents. Agents of the help desk see a banner.

dependants:
  - name: support-customers
    orgs: [globex]
    models: [sim-large]
    criticality: high
    hold_down: true
    fallback: small-for-large
    notice: 15m
    contacts: [globex-desk]

terms:
  - name: globex-agreement
    orgs: [globex]
    default: permitted
    source: Services agreement, section 7 (availability)
    clauses:
      - kinds: [L4+]
        word: notice
        notice: 1h
        section: "7.3"

retention:
  - class: requests
    keep: 30d
    basis: Legitimate interest in security; see the record of processing, entry 4
    pseudonymous: true
  - class: incidents
    keep: 1825d
    basis: Duty to show how incidents were handled
  - class: evidence
    keep: 1825d
    basis: Kept with the incident that it belongs to
  - class: prompts
    keep: 180d
    basis: System prompts in evidence; long enough to look into what happened
  - class: concerns
    keep: 1095d
    basis: Protection of people who report
    pseudonymous: true
  - class: accounts
    keep: 365d
    basis: Accounts of operators, a year after they end
