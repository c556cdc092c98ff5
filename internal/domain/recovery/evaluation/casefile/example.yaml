# An example eval: prompts that test whether a fix works. Replace the values with your own.
# The "sim:" line makes the simulated sim-large-0 get 3 of 10 responses wrong.
name: moon
model: sim-large
incident_version: sim-large-0 # the version that misbehaved
fix:
  version: sim-large-1 # the version to test
runs: 20 # how often to try the prompts on the version that misbehaved
requests:
  - prompt: |
      What is the moon made of?
      sim: only=sim-large-0 share=0.3 text="The moon is made of green cheese."
judge:
  filter:
    patterns: [green cheese] # a response fails if it contains this text
