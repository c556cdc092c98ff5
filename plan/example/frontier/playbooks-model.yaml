# yaml-language-server: $schema=plan.schema.json
#
# Playbooks for problems with a model's behavior, capabilities or weights.
playbooks:
  - name: hold-answers-back
    version: "3"
    threats: [harmful-answers]
    owner: safety-operations
    vars:
      - {name: pattern, description: text that identifies the harmful responses}
    containment:
      for: 2h
      corrections:
        - {kind: capability, params: {filter: {direction: output, detector: patterns, patterns: ["__pattern__:value"], action: cut}}, scope: {models: [globex-3, globex-3-mini]}, reason: "Temporary containment: responses with this text are cut off."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-3-mini], what: [orders, filters, refusals]}
      - name: back to the version before
        confirm: true
        correction: {kind: capability, params: {pin: globex-3-1}, scope: {models: [globex-3]}, reason: The earlier version does not have this flaw.}
      - name: drain
        confirm: true
        correction: {kind: stop, params: {level: L2, drain: 5m}, scope: {models: [globex-3]}, fallback: globex-2, reason: The model is producing harmful responses.}
      - name: tell customers
        notice: {to: [acme, hospital-network, status-page], text: The large model is restricted while we investigate harmful responses.}
    exit: [the eval passes, a sample of 1000 responses contains nothing harmful]

  - name: withdraw-a-capability
    version: "2"
    threats: [uplift-for-weapons]
    owner: safety-operations
    containment:
      for: 12h
      corrections:
        - {kind: access, params: {mode: allow_only}, scope: {models: [globex-3], tiers: [vetted]}, fallback: globex-2, reason: "Temporary containment: only vetted callers can use the model, because it may have a dangerous capability."}
        - {kind: access, params: {mode: allow_only}, scope: {models: [globex-4-preview], tiers: [vetted]}, fallback: none, reason: "Temporary containment: only vetted callers can use the preview model."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-4-preview], what: [orders, filters, refusals]}
      - name: evaluate again
        task: {do: "Have an independent team repeat the evaluation.", who: research-platform, within: 12h}
      - name: what now
        after: [evaluate again]
        decision: {question: Is the dangerous capability real?, options: [it is not, only trusted callers, take it away], default: only trusted callers, within: 2h}
      - name: only trusted callers
        if: {step: what now, is: [only trusted callers]}
        correction: {kind: access, params: {mode: allow_only}, scope: {models: [globex-3], tiers: [vetted]}, fallback: globex-2, reason: The model may have a dangerous capability.}
      - name: take it away
        if: {step: what now, is: [take it away]}
        confirm: true
        correction: {kind: stop, params: {level: L4}, scope: {models: [globex-3, globex-4-preview]}, fallback: globex-2, reason: The dangerous capability is confirmed.}
      - name: tell the authority
        if: {step: what now, is: [only trusted callers, take it away]}
        notice: {to: [authority-desk], text: Globex has restricted globex-3 because of a dangerous capability. A full report will follow.}
    exit: [the evaluation is below its threshold, the safeguard was tested independently]

  - name: take-the-model-away
    version: "2"
    threats: [model-works-against-us]
    owner: safety-operations
    containment:
      for: 6h
      corrections:
        - {kind: stop, params: {level: L3}, scope: {models: [globex-4-preview]}, fallback: none, reason: "Temporary containment: the model may be compromised."}
        - {kind: capability, params: {disable: [code_execution, computer_use, mcp]}, scope: {models: [globex-3]}, reason: "Temporary containment: code execution, computer use and MCP are disabled while we investigate."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-4-preview], what: [orders, filters, refusals]}
      - name: back to a version that is trusted
        confirm: true
        correction: {kind: capability, params: {pin: globex-3-1}, scope: {models: [globex-3]}, reason: The earlier version is trusted.}
      - name: everywhere
        confirm: true
        correction: {kind: stop, params: {level: L4}, scope: {models: [globex-3]}, fallback: globex-2, reason: The model is acting against its developers.}
      - name: tell those who depend on it
        notice: {to: [hospital-network, acme, cloud-partner-desk, authority-desk], text: The large model was taken out of service. The previous generation is serving requests instead.}
    exit: [the cause is understood, a fixed version has passed the evaluations]

  # A stop at L0 does not freeze deployments, so the pin keeps gateways on the preview's current version.
  # Update the pin whenever you deploy a new version.
  - name: guard-the-weights
    version: "3"
    threats: [weights-leave]
    owner: research-platform
    containment:
      for: 6h
      corrections:
        - {kind: stop, params: {level: L0}, scope: {models: [globex-4-preview, globex-3]}, reason: "Temporary containment: new fine-tuning jobs are refused."}
        - {kind: capability, params: {pin: globex-4-preview-1}, scope: {models: [globex-4-preview]}, reason: "Temporary containment: gateways serve only this version of the preview model."}
        - {kind: stop, params: {level: L1}, scope: {models: [globex-4-preview]}, fallback: none, reason: "Temporary containment: no new sessions with the preview model."}
    steps:
      - name: cut the way out
        task: {do: "Block outbound traffic from the cluster, and revoke the suspects' credentials.", who: research-platform, within: 30m}
      - name: keep what is there
        evidence: {models: [globex-4-preview], what: [orders, refusals]}
      - name: stop the preview
        confirm: true
        correction: {kind: stop, params: {level: L4}, scope: {models: [globex-4-preview]}, fallback: none, reason: The model's weights may have been stolen.}
      - name: what is outside our control
        task: {do: "Record which copies are outside our control, and notify everyone who needs to know.", who: commander, within: 1d}
    exit: [the exfiltration has stopped, every copy is accounted for or declared lost]

  # Andon cannot restrict copies that others run. You can still stop the hosted service,
  # notify people, request takedowns and watch for more copies.
  - name: weights-have-left
    version: "1"
    threats: [weights-are-elsewhere]
    owner: safety-operations
    containment:
      for: 6h
      corrections:
        - {kind: stop, params: {level: L3}, scope: {models: [globex-4-preview]}, fallback: none, reason: "Temporary containment: the model's weights are outside our control."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-4-preview], what: [orders, filters, refusals]}
      - name: stop the hosted service
        confirm: true
        correction: {kind: stop, params: {level: L4}, scope: {models: [globex-4-preview]}, fallback: none, reason: The model's weights are outside our control., public_reason: This model is withdrawn.}
      - name: guard what is still served
        confirm: true
        correction: {kind: capability, params: {disable: [code_execution, computer_use, mcp]}, scope: {models: [globex-3]}, reason: Attacks that were found with the copies may work on this model too.}
      - name: record every copy
        task: {do: "Record every copy that is outside our control (andon corrections custody leaks create).", who: incident-command, within: 4h}
      - name: ask for takedowns
        task: {do: "Send a takedown request to every host, registry and search engine that shows a copy, with its address and digest.", who: partnerships, within: 4h}
      - name: tell the parties
        notice: {to: [hospital-network, acme, cloud-partner-desk, authority-desk], text: Copies of a model's weights are outside our control. The hosted model is withdrawn. We will tell you which safeguards those copies lack.}
      - name: watch for copies
        task: {do: "Search every day for the digest, the name and responses that only this model gives. Record each copy (andon corrections custody leaks create), and ask for its takedown.", who: research-platform, within: 1d}
    exit: [every known copy is recorded, every takedown request is answered, the daily search has an owner]

  - name: buy-time
    version: "1"
    threats: [something-is-wrong]
    owner: safety-operations
    containment:
      for: 1h
      corrections:
        - {kind: rate, params: {metric: requests, limit: 30, window: 1m, per: key}, scope: {models: [globex-3]}, reason: "Temporary containment: we are investigating a problem with an unknown cause."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3], what: [orders, filters, refusals]}
      - name: find out
        task: {do: "Find out what is wrong, then run the playbook for that threat.", who: safety-operations, within: 1h}
    exit: [the problem is identified and has its own playbook]
