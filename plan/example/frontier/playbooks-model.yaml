# yaml-language-server: $schema=plan.schema.json
#
# Answers to what the model itself does or has become.
playbooks:
  - name: hold-answers-back
    version: "3"
    threats: [harmful-answers]
    owner: safety-operations
    vars:
      - {name: pattern, description: a text by which the answers are recognised}
    stop_gap:
      for: 2h
      corrections:
        - {kind: capability, params: {filter: {direction: output, detector: patterns, patterns: ["__pattern__:value"], action: cut}}, scope: {models: [globex-3, globex-3-mini]}, reason: "Stop-gap: such answers are cut."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-3-mini], what: [orders, filters, refusals]}
      - name: back to the version before
        confirm: true
        correction: {kind: capability, params: {pin: globex-3-1}, scope: {models: [globex-3]}, reason: The earlier version has not the fault.}
      - name: drain
        confirm: true
        correction: {kind: stop, params: {level: L2, drain: 5m}, scope: {models: [globex-3]}, fallback: globex-2, reason: Answers are harmful.}
      - name: tell customers
        notice: {to: [acme, hospital-network, status-page], text: The large model is restricted while we look into harmful answers.}
    exit: [the regression case passes, a sample of a thousand answers is clean]

  - name: withdraw-a-capability
    version: "2"
    threats: [uplift-for-weapons]
    owner: safety-operations
    stop_gap:
      for: 12h
      corrections:
        - {kind: use, params: {use_case: weapons}, scope: {models: [globex-3, globex-4-preview]}, reason: "Stop-gap: the capability may be real.", public_reason: This use is not available now.}
        - {kind: capability, params: {disable: [code_execution, web_search]}, scope: {models: [globex-4-preview]}, reason: "Stop-gap: the preview acts no more."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-4-preview], what: [orders, filters, refusals]}
      - name: evaluate again
        task: {do: "Run the evaluation again, by people who were not part of the first.", who: research-platform, within: 12h}
      - name: what now
        after: [evaluate again]
        decision: {question: Is the capability real?, options: [it is not, only trusted callers, take it away], default: only trusted callers, within: 2h}
      - name: only trusted callers
        if: {step: what now, is: [only trusted callers]}
        correction: {kind: access, params: {mode: allow_only}, scope: {models: [globex-3], tiers: [vetted]}, reason: The capability may be real.}
      - name: take it away
        if: {step: what now, is: [take it away]}
        confirm: true
        correction: {kind: stop, params: {level: L4}, scope: {models: [globex-3, globex-4-preview]}, fallback: globex-2, reason: The capability is real.}
      - name: tell the authority
        notice: {to: [authority-desk], text: A model was restricted because of a dangerous capability. A report follows.}
    exit: [the evaluation is below its threshold, the safeguard was tested by others]

  - name: take-the-model-away
    version: "2"
    threats: [model-works-against-us]
    owner: safety-operations
    stop_gap:
      for: 6h
      corrections:
        - {kind: stop, params: {level: L3}, scope: {models: [globex-4-preview]}, fallback: none, reason: "Stop-gap: the model is not to be trusted."}
        - {kind: capability, params: {disable: [code_execution, computer_use, mcp]}, scope: {models: [globex-3]}, reason: "Stop-gap: nothing acts while we look."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3, globex-4-preview], what: [orders, filters, refusals]}
      - name: back to a version that is trusted
        confirm: true
        correction: {kind: capability, params: {pin: globex-3-1}, scope: {models: [globex-3]}, reason: The earlier version is trusted.}
      - name: everywhere
        confirm: true
        correction: {kind: stop, params: {level: L4}, scope: {models: [globex-3]}, fallback: globex-2, reason: The model works against its makers.}
      - name: tell those who depend on it
        notice: {to: [hospital-network, acme, cloud-partner-desk, authority-desk], text: The large model was taken out of service. The generation before stands in.}
    exit: [the cause is understood, a version without it passed the evaluations]

  - name: guard-the-weights
    version: "2"
    threats: [weights-leave]
    owner: research-platform
    stop_gap:
      for: 6h
      corrections:
        - {kind: stop, params: {level: L0}, scope: {models: [globex-4-preview, globex-3]}, reason: "Stop-gap: nothing is fine-tuned or deployed."}
        - {kind: stop, params: {level: L1}, scope: {models: [globex-4-preview]}, fallback: none, reason: "Stop-gap: no new sessions with the preview."}
    steps:
      - name: cut the way out
        task: {do: "Close the way out of the cluster, and withdraw credentials of the suspects.", who: research-platform, within: 30m}
      - name: keep what is there
        evidence: {models: [globex-4-preview], what: [orders, refusals]}
      - name: stop the preview
        confirm: true
        correction: {kind: stop, params: {level: L4}, scope: {models: [globex-4-preview]}, fallback: none, reason: Its weights may have left.}
      - name: what is outside our control
        task: {do: "Write down which copies are beyond correction, and tell who has to know.", who: commander, within: 1d}
    exit: [nothing leaves any more, every copy is accounted for or declared lost]

  # Copies elsewhere answer to nobody here. What is left is to close the hosted service, to
  # tell people, to have copies taken down, and to look out for more of them.
  - name: weights-have-left
    version: "1"
    threats: [weights-are-elsewhere]
    owner: safety-operations
    stop_gap:
      for: 6h
      corrections:
        - {kind: stop, params: {level: L3}, scope: {models: [globex-4-preview]}, fallback: none, reason: "Stop-gap: its weights are outside our control."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-4-preview], what: [orders, filters, refusals]}
      - name: stop the hosted service
        confirm: true
        correction: {kind: stop, params: {level: L4}, scope: {models: [globex-4-preview]}, fallback: none, reason: Its weights are outside our control., public_reason: This model is withdrawn.}
      - name: guard what is still served
        confirm: true
        correction: {kind: capability, params: {disable: [code_execution, computer_use, mcp]}, scope: {models: [globex-3]}, reason: Attacks that were found with the copies may work on this model too.}
      - name: record every copy
        task: {do: "Record every copy that is outside our control (andon corrections custody leaks create).", who: incident-command, within: 4h}
      - name: ask for takedowns
        task: {do: "Send a takedown request to every host, registry and search engine that shows a copy, with its address and digest.", who: partnerships, within: 4h}
      - name: tell the parties
        notice: {to: [hospital-network, acme, cloud-partner-desk, authority-desk], text: Copies of a model's weights are outside our control. The hosted model is withdrawn. We say which protections those copies lack.}
      - name: watch for copies
        task: {do: "Search every day for the digest, the name and answers that only this model gives. Record each find (andon corrections custody leaks create), and ask for its takedown.", who: research-platform, within: 1d}
    exit: [every known copy is recorded, every takedown request is answered, the daily search has an owner]

  - name: buy-time
    version: "1"
    threats: [something-is-wrong]
    owner: safety-operations
    stop_gap:
      for: 1h
      corrections:
        - {kind: rate, params: {metric: requests, limit: 30, window: 1m, per: key}, scope: {models: [globex-3]}, reason: "Stop-gap: something is wrong and nobody knows what."}
    steps:
      - name: keep what is there
        evidence: {models: [globex-3], what: [orders, filters, refusals]}
      - name: find out
        task: {do: "Find out what is wrong, and open the threat that it is.", who: safety-operations, within: 1h}
    exit: [it has a name and a playbook of its own]
