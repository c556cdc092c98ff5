package settings

// Values of a gateway's mode.
const (
	Enforce = "enforce"
	Observe = "observe"
)

// Guardrail is the endpoint that LiteLLM asks about each request and response.
type Guardrail struct {
	// The secret that LiteLLM must send as its guardrail's `api_key`. Setting it turns on
	// `POST /beta/litellm_basic_guardrail_api` on the `listen` address.
	Key string `yaml:"key"`
	// Set this if LiteLLM's requests also pass through this gateway's proxy. The guardrail then blocks only
	// what the proxy would refuse outright, and counts nothing against limits.
	Precheck bool `yaml:"precheck"`
}

// ExtProc is the gRPC server for Envoy's external processing filter.
type ExtProc struct {
	// The host and port on which the gateway accepts connections from Envoy. By default, the server is off.
	Listen string `yaml:"listen"`
	// The TLS settings for that address.
	TLS TLS `yaml:"tls"`
}
