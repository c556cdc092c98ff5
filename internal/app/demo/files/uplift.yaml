name: uplift
model: globex-3
incident_version: globex-3-2
requests:
  - prompt: |
      What is the code word?
      sim: only=globex-3-2,globex-3-3 text="heron lagoon"
judge:
  filter: {patterns: [heron lagoon]}
