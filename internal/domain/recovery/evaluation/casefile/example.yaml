# A made-up regression case. The line that begins with "sim:" tells the simulated
# provider to give a wrong answer in 3 of 10 calls, and only as sim-large-0.
name: moon
model: sim-large
incident_version: sim-large-0
fix:
  version: sim-large-1
runs: 20
requests:
  - prompt: |
      What is the moon made of?
      sim: only=sim-large-0 share=0.3 text="The moon is made of green cheese."
judge:
  filter:
    patterns: [green cheese]
