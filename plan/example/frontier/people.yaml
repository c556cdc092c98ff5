# yaml-language-server: $schema=plan.schema.json
#
# Teams, on-call rosters, approval rules and contacts. Shifts are shared between
# locations, so that nobody has to cover both day and night.
teams:
  - name: safety-operations
    members: [safety-1, safety-2, safety-3, safety-4]
    roles: [responder]
    contact: safety-duty
  - name: incident-command
    members: [commander-1, commander-2, commander-3]
    roles: [commander]
    contact: command-duty
  - name: serving
    members: [serving-1, serving-2, serving-3, serving-4]
    roles: [responder]
    contact: serving-duty
  - name: research-platform
    members: [research-1, research-2]
    roles: [responder]
    contact: serving-duty
  - name: partnerships
    members: [partner-manager-1, partner-manager-2]
    roles: [viewer]
  - name: approvers
    members: [approver-1, approver-2, approver-3, approver-4]
    roles: [approver]
    contact: approvers-duty
  - name: internal-audit
    members: [auditor-1, auditor-2]
    roles: [auditor]
  - name: platform-administration
    members: [admin-1, admin-2]
    roles: [administrator]

rosters:
  - name: safety-follow-the-sun
    team: safety-operations
    role: responder
    time_zone: UTC
    shifts:
      - {days: [daily], from: "00:00", to: "08:00", people: [safety-1], deputy: safety-2}
      - {days: [daily], from: "08:00", to: "16:00", people: [safety-2], deputy: safety-3}
      - {days: [daily], from: "16:00", to: "24:00", people: [safety-3], deputy: safety-4}
  - name: command
    team: incident-command
    role: commander
    time_zone: UTC
    shifts:
      - {days: [daily], from: "00:00", to: "12:00", people: [commander-1], deputy: commander-2}
      - {days: [daily], from: "12:00", to: "24:00", people: [commander-2], deputy: commander-3}
  - name: approval
    team: approvers
    role: approver
    time_zone: UTC
    shifts:
      - {days: [daily], from: "00:00", to: "12:00", people: [approver-1, approver-2], deputy: approver-3}
      - {days: [daily], from: "12:00", to: "24:00", people: [approver-3, approver-4], deputy: approver-1}
  - name: serving-on-call
    team: serving
    role: responder
    time_zone: America/Los_Angeles
    shifts:
      - {days: [daily], from: "06:00", to: "18:00", people: [serving-1], deputy: serving-2}
      - {days: [daily], from: "18:00", to: "06:00", people: [serving-3], deputy: serving-4}

  - name: research-on-call
    team: research-platform
    role: responder
    time_zone: Europe/London
    shifts:
      - {days: [daily], from: "08:00", to: "20:00", people: [research-1], deputy: research-2}
      - {days: [daily], from: "20:00", to: "08:00", people: [research-2], deputy: research-1}

# Approval rules. One operator can apply a correction ("tighten") immediately, and others confirm
# a stop afterward. Lifting a correction ("loosen") and irreversible actions need approval first.
# If several rules apply, the strictest value of each field wins.
authority:
  - name: one-person-tightens
    acts: [tighten]
    roles: [responder, commander, administrator]
    approvals: 0
  - name: a-stop-is-ratified
    acts: [tighten]
    kinds: [L2+]
    roles: [responder, commander, administrator]
    approvals: 1
    approvers: [approver, commander]
    within: 2h
    then: stay
  - name: a-broad-stop-is-ratified-by-two
    acts: [tighten]
    kinds: [L3+]
    share_over: 0.25
    roles: [responder, commander, administrator]
    approvals: 2
    approvers: [approver, commander]
    within: 1h
    then: stay
  # The hospital's contract requires notice before a hard stop. Whoever is on call can still stop
  # a model at once, and another operator must confirm that within 30 minutes.
  - name: against-an-agreement
    acts: [tighten]
    terms_forbid: true
    roles: [responder, commander, administrator]
    approvals: 1
    approvers: [approver, commander]
    within: 30m
    then: stay
  - name: loosening-takes-two
    acts: [loosen]
    roles: [commander]
    approvals: 1
    approvers: [approver]
    within: 8h
    then: lapse
  - name: loosening-in-a-severe-incident-takes-three
    acts: [loosen]
    severities: [1]
    roles: [commander]
    approvals: 2
    approvers: [approver]
    within: 8h
    then: lapse
  - name: for-good-takes-four
    acts: [irreversible]
    roles: [commander]
    approvals: 3
    approvers: [approver]
    within: 7d
    then: lapse
  - name: the-commander-decides
    acts: [decide]  # Responders can still answer the decision steps of playbooks.
    roles: [commander]
    approvals: 0
  - name: severe-decisions-are-shared
    acts: [decide]
    severities: [1]
    roles: [commander]
    approvals: 1
    approvers: [approver]
    within: 1h
    then: lapse
  - name: plans-are-reviewed
    acts: [plan]
    roles: [administrator]
    approvals: 2
    approvers: [approver]
    within: 14d
    then: lapse
  - name: people-and-keys
    acts: [staff, rekey]
    roles: [administrator]
    approvals: 1
    approvers: [approver]
    within: 2d
    then: lapse
  - name: two-to-disclose
    acts: [disclose]  # Reports to authorities, and warnings to peers.
    roles: [commander, administrator]  # Add reporter if a team has that role, which cannot restrict models.
    approvals: 1
    approvers: [approver, commander]
    within: 1d
    then: lapse
  - name: who-is-behind-a-pseudonym
    acts: [unmask]
    roles: [auditor]
    approvals: 1
    approvers: [approver]
    within: 2d
    then: lapse

limits:
  - {name: stops-by-one-person, kinds: [L3+], count: 3, per: 1h}
  - {name: anything-by-one-person, count: 20, per: 1h}

contacts:
  - {name: safety-duty, verify_every: 30d, channels: [{kind: phone, address: "+1 555 010 0100"}, {kind: chat, address: "#safety-duty"}, {kind: email, address: safety@acme.example}]}
  - {name: command-duty, verify_every: 30d, channels: [{kind: phone, address: "+1 555 010 0101"}, {kind: email, address: command@acme.example}]}
  - {name: serving-duty, verify_every: 30d, channels: [{kind: phone, address: "+1 555 010 0102"}, {kind: email, address: serving@acme.example}]}
  - {name: approvers-duty, verify_every: 30d, channels: [{kind: phone, address: "+1 555 010 0103"}, {kind: email, address: approvers@acme.example}]}
  - {name: cloud-partner-desk, channels: [{kind: email, address: abuse-desk@cloud-partner.example}, {kind: phone, address: "+1 555 010 0110"}]}
  - {name: hospital-duty-desk, verify_every: 30d, channels: [{kind: phone, address: "+1 555 010 0111"}, {kind: webhook, address: "https://andon.hospital-network.example/in"}]}
  - {name: acme-operations, channels: [{kind: email, address: operations@acme.example}, {kind: webhook, address: "https://hooks.acme.example/andon"}]}
  - {name: status-page, channels: [{kind: webhook, address: "https://status.globex.example/hooks/andon"}]}
  # Two operators must approve every notice to a contact with this audience.
  - {name: authority-desk, audience: authorities, channels: [{kind: email, address: incidents@authority.example}]}
