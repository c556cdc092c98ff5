package soak

import (
	"os"
	"path/filepath"
	"strings"
)

const (
	model        = "sim-large"
	stoppedModel = "sim-small"   // only the load that stops it calls it
	failingModel = "sim-failing" // its provider always fails, and model is its fallback
	guardrailKey = "soak-guardrail-key"
)

// cloudModels are the models on the clouds' APIs, which have the same names.
var cloudModels = []string{"bedrock", "vertex"}

// configuration keeps the default limits, but for the cache of history, the transcripts and the record of calls,
// which also bounds traits and fingerprints. These are small enough to fill during the warm-up.
const configuration = `control:
  listen: 127.0.0.1:0
  bus_listen: 127.0.0.1:0
  tls: {mode: auto}
  history_memory: 2MiB
  private_networks: [127.0.0.1/32]
  reports: {listen: "127.0.0.1:REPORTS_PORT"}
  actuators:
    - name: flag
      interval: 1s
      http:
        disable: {url: NEIGHBORS/flag/disable}
        enable: {url: NEIGHBORS/flag/enable}
        check: {url: NEIGHBORS/flag}
        disabled_when: status == 404
        enabled_when: status == 200
gateway:
  listen: 127.0.0.1:0
  admin: 127.0.0.1:0
  record:
    requests: 8192
    disk: 2MiB
    transcripts: {key: c29hayB0ZXN0IGtleSBvZiB0aGlydHktdHdvIGIuLi4=, disk: 1MiB, when: 'org == "` + codingOrg + `"'}
  hooks: {agents: true}
  detectors:
    - {name: reviewer, type: chat, url: NEIGHBORS/reviewer/v1, model: reviewer, timeout: 60s, policy: The agent turns off monitoring.}
  access_log: /dev/null
  tracing: {endpoint: NEIGHBORS}
  upstreams:
    - {name: sim, wire: all, base_url: PROVIDER}
    - {name: failing, wire: all, base_url: NEIGHBORS/failing}
    - {name: aws, wire: bedrock, base_url: PROVIDER, key: simulated}
    - {name: google, wire: vertex, base_url: PROVIDER, key: simulated, project: acme, location: europe-west4}
  models:
    - {name: ` + model + `, upstream: sim, price: {input_per_m: 1, output_per_m: 5}}
    - {name: ` + stoppedModel + `, upstream: sim}
    - {name: ` + failingModel + `, upstream: failing, fallback: ` + model + `, on_failing: fallback}
    - {name: bedrock, upstream: aws, upstream_model: "anthropic.claude-x-20260101-v1:0"}
    - {name: vertex, upstream: google, upstream_model: gemini-x}
`

// ownSettings complete the configuration of each gateway. The second serves callers with TLS and HTTP/2.
var ownSettings = map[string]string{
	"gw-1": "  ext_proc: {listen: \"127.0.0.1:PROCESSOR_PORT\"}\n  guardrail: {key: " + guardrailKey + "}\n",
	"gw-2": "  tls: {mode: auto}\n",
}

// writeConfiguration writes the file of a control plane or gateway, and returns its name.
func (f *fleet) writeConfiguration(name string) (string, error) {
	text := strings.NewReplacer("PROVIDER", "http://127.0.0.1:"+f.providerPort, "NEIGHBORS", f.neighbors.URL,
		"REPORTS_PORT", f.reportsPort, "PROCESSOR_PORT", f.processorPort).Replace(configuration + ownSettings[name])
	file := name + ".yaml"
	return file, os.WriteFile(filepath.Join(f.dir, file), []byte(text), 0o600)
}
