# yaml-language-server: $schema=plan.schema.json
#
# Teams, on-call rosters, approval rules and contacts.
# Use the operator names that "andon operators list" shows.
teams:
  - name: operations
    members: [oncall-1, oncall-2, oncall-3]
    roles: [responder]
    contact: operations-phone
  - name: leads
    members: [lead-1, lead-2]
    roles: [commander, approver]
    contact: leads-phone
  - name: board
    members: [board-1]
    roles: [approver, auditor]
  - name: platform
    members: [admin-1, admin-2]
    roles: [administrator]

# Someone should be on call at all times. If `to` is not later than `from`, the shift ends the next day.
rosters:
  - name: first-line
    team: operations
    role: responder
    time_zone: Europe/Berlin
    shifts:
      - {days: [mon, tue, wed, thu, fri], from: "08:00", to: "18:00", people: [oncall-1], deputy: oncall-2}
      - {days: [mon, tue, wed, thu, fri], from: "18:00", to: "08:00", people: [oncall-2], deputy: oncall-3}
      - {days: [sat, sun], from: "08:00", to: "08:00", people: [oncall-3], deputy: oncall-1}
      - {days: [mon], from: "00:00", to: "08:00", people: [oncall-3], deputy: oncall-1}
      - {days: [sat], from: "00:00", to: "08:00", people: [oncall-2], deputy: oncall-3}
  - name: leads-on-call
    team: leads
    role: commander
    time_zone: Europe/Berlin
    shifts:
      - {days: [daily], from: "00:00", to: "24:00", people: [lead-1], deputy: lead-2}

# Approval rules. One operator can apply a correction ("tighten"), and a second confirms it afterward if
# it is broad. Lifting one ("loosen") needs approval first. Nobody is blamed for a stop made in good faith.
authority:
  - name: anybody-on-call-tightens
    acts: [tighten]
    roles: [responder, commander, administrator]
    approvals: 0
  - name: a-broad-cut-is-ratified
    acts: [tighten]
    share_over: 0.5
    roles: [responder, commander, administrator]
    approvals: 1
    approvers: [approver, commander]
    within: 1h
    then: stay
  - name: two-to-loosen
    acts: [loosen]
    roles: [commander, administrator]
    approvals: 1
    approvers: [approver, commander]
    within: 4h
    then: lapse
  - name: against-the-terms
    acts: [tighten]
    terms_forbid: true
    roles: [commander, administrator]
    approvals: 1
    approvers: [approver, commander]
    within: 30m
    then: stay
  - name: the-commander-decides
    acts: [decide]  # Responders can still answer the decision steps of playbooks.
    roles: [commander]
    approvals: 0
  - name: plans-and-people
    acts: [plan, staff, rekey]
    roles: [administrator]
    approvals: 1
    approvers: [approver, commander]
    within: 7d
    then: lapse
  - name: two-to-disclose
    acts: [disclose]  # Reports to authorities, and warnings to peers.
    roles: [commander, administrator]  # Add reporter if a team has that role, which cannot restrict models.
    approvals: 1
    approvers: [approver, commander]
    within: 1d
    then: lapse
  - name: pseudonyms
    acts: [unmask]
    roles: [auditor]
    approvals: 1
    approvers: [approver, commander]
    within: 7d
    then: lapse

# How many corrections one operator can apply before another operator must confirm them.
limits:
  - name: ten-an-hour
    count: 10
    per: 1h

# Who receives notices. Andon tries each channel in order until one works. A contact named after an
# operator receives that operator's pages, and a contact with `orgs` represents those customers.
contacts:
  - name: operations-phone
    channels:
      - {kind: phone, address: "+49 30 555 0100"}
      - {kind: chat, address: "#operations"}
      - {kind: email, address: operations@acme.example}
  - name: leads-phone
    channels:
      - {kind: phone, address: "+49 30 555 0101"}
      - {kind: email, address: leads@acme.example}
  - name: globex-desk
    channels:
      - {kind: email, address: desk@globex.example}
      - {kind: webhook, address: "https://hooks.globex.example/andon"}
  - name: provider-support
    channels:
      - {kind: email, address: support@provider.example}
  - name: acme-apps
    orgs: [acme]
    channels:
      - {kind: email, address: apps@acme.example}
      - {kind: phone, address: "+49 30 555 0102"}
