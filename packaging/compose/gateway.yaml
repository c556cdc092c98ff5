data: /var/lib/andon/data
gateway:
  listen: 0.0.0.0:8080
  admin: 0.0.0.0:8081
  # compose.yaml publishes both ports only on loopback.
  tls: {mode: "off"}
  admin_tls: {mode: "off"}
  join_url: https://control:7070
  bus: tls://control-1:4222,tls://control-2:4222
  # Replace these with your providers and models, and pass their keys in compose.yaml.
  upstreams:
    - {name: openai, wire: openai, base_url: "https://api.openai.com", key: "${OPENAI_API_KEY}"}
  models:
    - {name: gpt-5, upstream: openai}
