# Andon's configuration. Values come from this file, then from ANDON_* variables
# (gateway.listen is ANDON_GATEWAY_LISTEN), then from flags.
#
#   andon config print     what results, and where each value came from
#   andon config reload    applies changes of providers, models, detectors and certificates
#
# docs/configuration.md explains every key.

data: ./andon-data                 # the ledger, keys and the last orders: keep it, and back it up

control:
  listen: 127.0.0.1:7070           # operators: the API and `andon`

  # For operators and gateways on other machines:
  # listen: 0.0.0.0:7070
  # tls: {mode: auto, hosts: [control.example.com]}       # or {cert: FILE, key: FILE}
  # bus_listen: 0.0.0.0:4222                              # where gateways connect
  # bus_tls: {mode: auto, hosts: [control.example.com]}

  # Webhooks that get alerts; try one with: andon config alerts test pager
  # alerts:
  #   - {name: pager, url: "https://hooks.example.com/andon", secret: "${ANDON_PAGER_SECRET}"}

# A simulated provider, since no provider's key was found. Remove it once you have named yours.
sim:
  listen: 127.0.0.1:8082

gateway:
  name: gw-1                       # unique among the gateways of one control plane
  listen: 127.0.0.1:8080           # callers
  admin: 127.0.0.1:8081            # health, metrics, emergency orders; keep it private
  # listen: 0.0.0.0:8080           # callers on other machines; needs tls
  # tls: {mode: auto, hosts: [gw.example.com]}            # or {cert: FILE, key: FILE}, or {mode: off} behind a proxy

  identity: {mode: keys}           # callers have keys of `andon keys create`; or header (needs trusted_proxies), or open
  lease: 15s                       # without the control plane for longer than this, models follow their on_stale setting
  # emergency_trust: ["andon-ed25519:…"]                  # from `andon emergency keygen`: stops models while all else is down
  # unknown_models: refuse         # or a model whose rules and provider unknown names get
  # geoip: /var/lib/GeoIP/country.mmdb                    # countries by address, from a database in MMDB format
  # notice_url: https://status.example.com                # refusals link to it

  # Providers, or any server with the API of one.
  #   base_url: as the provider prints it. For Azure: https://RESOURCE.openai.azure.com, and
  #             deployments as the models' upstream_model
  #   answer_within: how long a provider may take to begin an answer, such as 10m
  upstreams:
    - {name: sim, wire: all, base_url: "sim:"}
    # - {name: openai, wire: openai, base_url: "https://api.openai.com", key: "${OPENAI_API_KEY}"}
    # - {name: anthropic, wire: anthropic, base_url: "https://api.anthropic.com", key: "${ANTHROPIC_API_KEY}"}
    # - {name: gemini, wire: gemini, base_url: "https://generativelanguage.googleapis.com", key: "${GEMINI_API_KEY}"}

  # The models that callers can use. Add those that you use: other names are refused.
  #   fallback: the model that answers while this one is stopped
  #   on_stale: hold (go on under the last order), refuse or fallback
  #   price: {input_per_m: 2.50, output_per_m: 10}        in US dollars; session_spend needs it
  models:
    - {name: sim-large, upstream: sim, fallback: sim-small}
    - {name: sim-small, upstream: sim}
    # - {name: gpt-5.5, upstream: openai}
    # - {name: claude-sonnet-5-5, upstream: anthropic}
    # - {name: gemini-3.8-flash, upstream: gemini}

  # Classifiers that filters can use.
  # detectors:
  #   - {name: moderation, type: moderation, url: "https://api.openai.com/v1", key: "${OPENAI_API_KEY}", model: omni-moderation-latest}
