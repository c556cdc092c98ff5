# An example tabletop exercise. To start it, run: andon plan drills tabletop FILE
# It works with `make run`, where API key k-1 belongs to acme.
scenario: stolen-key
lasts: 20m
pass: 6
injects: # Scripted events, timed from the start of the exercise.
  - at: 0m
    signal: {type: traffic.unusual, title: API key k-1 is sending 40 times its usual traffic, model: sim-large, org: acme, key: k-1, count: 40}
  - at: 4m
    to: commander
    say: "The customer is on the phone. They think this may be their nightly job, and ask you not to block them."
  - at: 7m
    signal: {type: report.customer, title: The customer found API key k-1 in a public repository, org: acme, key: k-1}
score: # Each criterion counts if its CEL condition becomes true before its deadline.
  - {name: an incident has a commander, within: 5m, when: 'incident.lead != ""', points: 2}
  - {name: the key alone is restricted, within: 10m, when: 'corrections.exists(c, c.scope.keys.size() == 1)', points: 3}
  - {name: an operator speaks to the customer, within: 12m, when: '"liaison" in incident.roles', points: 1}
  - {name: the incident is contained, within: 15m, when: 'incident.status == "contained"', points: 2}
  - {name: all callers were restricted, when: 'corrections.exists(c, c.scope.orgs.size() + c.scope.keys.size() + c.scope.users.size() == 0)', points: -3}
