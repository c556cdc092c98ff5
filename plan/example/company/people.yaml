# yaml-language-server: $schema=plan.schema.json
#
# Who is there, and who may decide what. People are named as operators are:
# andon operators list.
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

# Every minute of the week needs a person on call. A shift whose `to` is before its `from` ends on the next day.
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

# Restricting takes one operator and is reviewed afterwards; lifting takes two. A stop in good
# faith is never punished.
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
  - name: never-alone-for-good
    acts: [irreversible]
    roles: [commander]
    approvals: 2
    approvers: [approver]
    within: 7d
    then: lapse
  - name: the-commander-decides
    acts: [decide]  # not the questions of playbooks: a responder can answer those, too
    roles: [commander]
    approvals: 0
  - name: plans-and-people
    acts: [plan, staff, rekey]
    roles: [administrator]
    approvals: 1
    approvers: [approver, commander]
    within: 7d
    then: lapse
  - name: pseudonyms
    acts: [unmask]
    roles: [auditor]
    approvals: 1
    approvers: [approver, commander]
    within: 7d
    then: lapse

# How often one person tightens before another operator has to ratify.
limits:
  - name: ten-an-hour
    count: 10
    per: 1h

# Who is told of a stop, on the first channel that works. A contact with the name of an operator gets
# that person's pages. One with orgs belongs to the customers.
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
