# yaml-language-server: $schema=plan.schema.json
#
# An example plan for a small company that buys access to models.
# Replace the names, dates and addresses with your own, and remove what does not apply.
# Run "andon plan check" to see what is missing before you rely on the plan.
andon: 1
org: acme
owner: operations
assurance: board
review_by: DAY+180

# The models that you serve. Use the same names as in your gateway configuration.
models:
  - name: sim-large
    description: The model behind the help desk and the writing assistant.
    versions: [sim-large-1]
    surfaces: [help-desk, writing]
    fallback: small-for-large
    owner: operations
  - name: sim-small
    description: A smaller model that serves as the fallback for sim-large.
    versions: [sim-small-1]
    surfaces: [help-desk, writing]
    fallback: none
    no_fallback: The help desk can be staffed by people for a day, and the writing assistant can wait.
    owner: operations

# The products through which callers reach a model. Andon can restrict only those behind a gateway.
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
    differences: Responses are shorter, and long documents are not supported. Help desk staff see a banner.

dependants:
  - name: support-customers
    orgs: [globex]
    models: [sim-large]
    criticality: high
    fallback_first: true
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
    basis: Obligation to document how incidents were handled
  - class: evidence
    keep: 1825d
    basis: Kept with the incident that it belongs to
  - class: prompts
    keep: 180d
    basis: System prompts in evidence are needed to investigate incidents
  - class: concerns
    keep: 1095d
    basis: Protection of staff who raise concerns
    pseudonymous: true
  - class: accounts
    keep: 365d
    basis: Operator accounts are kept for a year after they are closed

# Laws and contracts that require you to report incidents. Ask your lawyers which ones apply to you.
# "andon filings regimes" lists the built-in ones.
regimes:
  - {name: eu-gdpr, owner: leads}
