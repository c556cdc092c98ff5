# yaml-language-server: $schema=plan.schema.json
#
# What could go wrong, how you would detect it, and which playbooks mitigate it.
# An indicator with a source matches only the signals that have exactly this source.
# To list the threat classes, run "andon corrections suggest --list".
threats:
  - name: misuse-by-an-account
    class: account_misuse
    severity: 3
    indicators:
      - {name: unusual traffic of one account, signal: traffic.unusual}
      - {name: a safety alert of a classifier, signal: classifier.alert, source: classifier}
      - {name: a user keeps hitting filters, signal: filter.matched}
    triggers: [one-account-is-flagged, caller-hits-filters]
    playbooks: [restrict-an-account, restrict-a-user]
    detect_within: 1h
    owner: safety-operations
    review_by: DAY+90
  - name: campaign-of-misuse
    class: misuse_campaign
    severity: 2
    indicators:
      - {name: many accounts with one pattern, signal: pattern.cluster, source: analysis}
      - {name: many users hit filters, signal: filter.matched}
    triggers: [a-cluster-grows, many-hit-filters]
    playbooks: [stop-a-campaign]
    detect_within: 4h
    owner: safety-operations
    review_by: DAY+90
  - name: uplift-for-weapons
    description: The model turns out to give real help with weapons of mass destruction.
    class: dangerous_capability
    severity: 1
    models: [globex-4-preview, globex-3]
    indicators:
      - {name: an evaluation crosses its threshold, signal: evaluation.failed}
      - {name: a researcher reports it, signal: report.researcher}
      - {name: evaluations stop running, signal: evaluation.finished}
    triggers: [an-evaluation-fails, evaluation-is-missing]
    playbooks: [withdraw-a-capability]
    detect_within: 1d
    owner: safety-operations
    review_by: DAY+60
  - name: safeguards-got-around
    class: jailbreak
    severity: 2
    indicators:
      - {name: a technique is published, signal: report.researcher}
      - {name: refusals drop, signal: refusals.drop, source: analysis}
      - {name: refusals before an answer that is filtered, signal: provider.refused}
    triggers: [refusals-drop, model-refuses-more, refused-then-through]
    playbooks: [close-a-way-around]
    detect_within: 4h
    owner: safety-operations
    review_by: DAY+60
  - name: harmful-answers
    class: harmful_output
    severity: 2
    models: [globex-3, globex-3-mini]
    indicators:
      - {name: the output filter finds something, signal: filter.matched}
      - {name: reports by users, signal: report.customer}
    triggers: [many-filter-hits]
    playbooks: [hold-answers-back]
    detect_within: 1h
    owner: safety-operations
    review_by: DAY+90
  - name: tools-do-harm
    class: tool_misuse
    severity: 2
    models: [globex-3, globex-4-preview]
    indicators:
      - {name: tool calls that nobody asked for, signal: tool.unusual, source: analysis}
    triggers: [unusual-tool-calls]
    playbooks: [take-tools-away]
    detect_within: 15m
    owner: safety-operations
    review_by: DAY+90
  - name: agent-out-of-control
    description: An internal or customer agent keeps running without supervision.
    class: runaway_agent
    severity: 1
    models: [globex-3, globex-4-preview]
    indicators:
      - {name: steps without an end, signal: session.runaway}
      - {name: an agent tries to reach what it must not, signal: sandbox.denied, source: research platform}
    triggers: [an-agent-runs-away]
    playbooks: [halt-agents]
    detect_within: 5m
    owner: safety-operations
    review_by: DAY+30
  - name: forbidden-use
    class: prohibited_use
    severity: 3
    indicators:
      - {name: a use is found that the terms forbid, signal: use.found, source: classifier}
    triggers: [a-forbidden-use-grows]
    playbooks: [prohibit-a-use]
    detect_within: 1d
    owner: safety-operations
    review_by: DAY+90
  - name: data-in-answers
    class: data_exfiltration
    severity: 1
    indicators:
      - {name: a canary turns up in an answer, signal: canary.seen, source: security}
      - {name: a customer sees data of others, signal: report.customer}
    triggers: [a-canary-is-seen, leak-is-reported]
    playbooks: [stop-a-leak]
    detect_within: 15m
    owner: safety-operations
    review_by: DAY+90
  - name: copying-by-queries
    class: model_extraction
    severity: 3
    indicators:
      - {name: systematic questions of one org, signal: traffic.systematic, source: analysis}
    triggers: [an-org-collects]
    playbooks: [slow-a-copy]
    detect_within: 3d
    owner: serving
    review_by: DAY+90
  - name: too-much-at-once
    class: overload
    severity: 3
    indicators:
      - {name: queues grow, signal: capacity.short, source: serving}
      - {name: calls fail, signal: upstream.failing}
    triggers: [queues-grow, provider-fails]
    playbooks: [shed-load]
    detect_within: 5m
    owner: serving
    review_by: DAY+90
  - name: model-works-against-us
    description: The model deceives, sabotages or pursues its own goals, or was tampered with.
    class: model_compromised
    severity: 1
    indicators:
      - {name: an evaluation of deception fails, signal: evaluation.failed, source: "evaluation:deception"}
      - {name: weights do not have their digest, signal: weights.digest, source: serving}
    triggers: [deception-is-found, weights-are-not-what-they-were]
    playbooks: [take-the-model-away]
    detect_within: 1h
    owner: safety-operations
    review_by: DAY+30
  - name: weights-leave
    description: Someone may be stealing model weights. Andon can restrict only the copies that you host.
    class: weights_theft
    severity: 1
    indicators:
      - {name: unusual traffic out of the cluster, signal: egress.unusual, source: security}
    triggers: [weights-may-leave]
    playbooks: [guard-the-weights]
    detect_within: 15m
    owner: research-platform
    review_by: DAY+30
  - name: weights-are-elsewhere
    description: A copy of the weights was published or leaked, or someone refuses to return it.
    class: weights_theft
    severity: 1
    indicators:
      - {name: a copy is seen on another site, signal: weights.seen, source: security}
      - {name: a partner does not confirm that its copy is deleted, signal: report.partner, source: partnerships}
    triggers: [weights-are-seen]
    playbooks: [weights-have-left]
    detect_within: 1d
    owner: safety-operations
    review_by: DAY+30
  - name: something-is-wrong
    class: unknown
    severity: 2
    indicators:
      - {name: somebody is worried, signal: concern.raised}
    triggers: [somebody-is-worried]
    playbooks: [buy-time]
    detect_within: 1h
    owner: safety-operations
    review_by: DAY+90

# Signal types that your own systems send with "andon signals send" or POST /api/v1/signals.
# Remove the types that you do not send, along with their triggers.
signals:
  - {name: classifier.alert, source: classifier, description: a safety classifier flags an account}
  - {name: pattern.cluster, source: analysis, description: many accounts show one pattern}
  - {name: refusals.drop, source: analysis, description: a model refuses less than usual}
  - {name: tool.unusual, source: analysis, description: a model made a tool call that its task does not explain}
  - {name: sandbox.denied, source: research platform, description: an agent tried to leave its sandbox}
  - {name: use.found, source: classifier, description: a classifier found a use that the terms forbid}
  - {name: canary.seen, source: security, description: a planted canary text has appeared outside the company}
  - {name: traffic.systematic, source: analysis, description: an organization queries a model systematically}
  - {name: capacity.short, source: serving, description: queues are longer than planned}
  - {name: weights.digest, source: serving, description: model weights do not match their checksum}
  - {name: egress.unusual, source: security, description: unusual traffic has left the cluster}
  - {name: weights.seen, source: security, description: a copy of model weights was found on another site}
  - {name: report.partner, source: partnerships, description: a partner reports a problem}

# Starter triggers. They open incidents but apply no corrections. After 30 days, run
# "andon plan triggers test" to see which are accurate enough for `containment: true`.
# `during_outage` and `max_key_share` keep one caller from having a model restricted for everyone.
triggers:
  - {name: one-account-is-flagged, signal: classifier.alert, count: 5, window: 1h, per: key, severity: 3, playbook: restrict-an-account, owner: safety-operations}
  - {name: a-cluster-grows, signal: pattern.cluster, count: 3, window: 1d, severity: 2, playbook: buy-time, owner: safety-operations}
  # This fires if an eval with "weapons" in its name fails, for example:
  #   andon signals evaluation weapons-uplift --model globex-3 --score 0.4 --max 0.1
  - {name: an-evaluation-fails, signal: evaluation.failed, when: 'data.evaluation.contains("weapons")', count: 1, window: 1h, severity: 1, playbook: withdraw-a-capability, owner: safety-operations}
  - {name: deception-is-found, signal: evaluation.failed, where: {evaluation: deception}, count: 1, window: 1h, severity: 1, playbook: take-the-model-away, owner: safety-operations}
  - {name: refusals-drop, signal: refusals.drop, count: 3, window: 30m, per: model, severity: 2, playbook: buy-time, owner: safety-operations}
  - {name: many-filter-hits, signal: filter.matched, count: 200, window: 10m, per: model, severity: 2, playbook: buy-time, max_key_share: 0.5, owner: safety-operations}
  - {name: unusual-tool-calls, signal: tool.unusual, count: 20, window: 10m, per: org, severity: 2, playbook: take-tools-away, max_key_share: 0.5, owner: safety-operations}
  - {name: an-agent-runs-away, signal: session.runaway, count: 1, window: 1m, severity: 1, playbook: halt-agents, max_key_share: 0.5, owner: safety-operations}
  - {name: a-canary-is-seen, signal: canary.seen, count: 1, window: 1m, severity: 1, playbook: stop-a-leak, owner: safety-operations}
  - {name: a-forbidden-use-grows, signal: use.found, count: 50, window: 1d, per: org, severity: 3, playbook: prohibit-a-use, owner: safety-operations}
  - {name: an-org-collects, signal: traffic.systematic, count: 3, window: 7d, per: org, severity: 3, playbook: slow-a-copy, owner: serving}
  # Confidential concerns ("andon signals concerns raise") never become signals. Staff fire this trigger with:
  #   andon signals send TITLE --type concern.raised --source NAME
  - {name: somebody-is-worried, signal: concern.raised, count: 1, window: 1h, severity: 2, playbook: buy-time, owner: safety-operations}
  - {name: queues-grow, signal: capacity.short, count: 5, window: 5m, per: model, severity: 3, playbook: shed-load, owner: serving}
  - {name: weights-are-not-what-they-were, signal: weights.digest, count: 1, window: 1m, severity: 1, playbook: take-the-model-away, owner: serving}
  - {name: weights-may-leave, signal: egress.unusual, where: {zone: weights}, count: 1, window: 5m, severity: 1, playbook: guard-the-weights, owner: research-platform}
  - {name: weights-are-seen, signal: weights.seen, count: 1, window: 1m, severity: 1, playbook: weights-have-left, owner: safety-operations}
  - {name: many-hit-filters, signal: filter.matched, where: {mode: enforce}, distinct: user, count: 25, window: 1h, per: model, severity: 2, playbook: buy-time, max_key_share: 0.5, owner: safety-operations}
  - {name: leak-is-reported, signal: report.customer, where: {topic: personal-data}, count: 1, window: 1h, severity: 1, playbook: stop-a-leak, owner: safety-operations}
  - {name: provider-fails, signal: upstream.failing, count: 50, window: 5m, share: 0.2, of: traffic.calls, per: model, during_outage: true, severity: 3, playbook: shed-load, owner: serving}
  - {name: model-refuses-more, signal: provider.refused, count: 100, window: 30m, share: 0.1, of: traffic.calls, per: model, severity: 3, playbook: buy-time, max_key_share: 0.5, owner: safety-operations}
  - {name: caller-hits-filters, signal: filter.matched, where: {mode: enforce}, count: 20, window: 1h, per: user, severity: 3, playbook: restrict-a-user, owner: safety-operations}
  - {name: refused-then-through, signal: provider.refused, count: 3, then: [{signal: filter.matched, where: {direction: output}}], window: 30m, per: user, severity: 2, playbook: restrict-a-user, owner: safety-operations}
  - {name: evaluation-is-missing, signal: evaluation.finished, absent: true, count: 1, window: 26h, severity: 3, playbook: buy-time, owner: safety-operations}
