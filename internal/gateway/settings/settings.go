// Package settings holds the gateway section of andon.yaml: its keys, their meaning and
// defaults, and the check of their values. Package gateway takes them as they are.
package settings

import (
	"time"

	"andon/internal/gateway/record"
	"andon/internal/lib/slicesx"
)

// Gateway is the section gateway of andon.yaml.
type Gateway struct {
	// The gateway's name. It must be unique among the gateways of one control plane: 1 to 64
	// characters without blanks, dots, slashes, `*` or `>`.
	Name string `yaml:"name"`
	// The address on which callers are served.
	Listen string `yaml:"listen"`
	// The address for health checks, metrics and emergency orders.
	Admin string `yaml:"admin"`
	// TLS of `listen`.
	TLS TLS `yaml:"tls"`
	// TLS of `admin`.
	AdminTLS TLS `yaml:"admin_tls"`
	// The networks of load balancers that send the PROXY protocol, version 1 or 2, to `listen`. Requests from
	// these networks must come with it, and requests from others must not.
	ProxyProtocol []string `yaml:"proxy_protocol"`
	// How long a caller's connection stays open without a request, 1s to 24h. Keep it longer than the idle
	// timeout of your load balancer.
	IdleTimeout time.Duration `yaml:"idle_timeout"`
	// The longest silence in a response that the provider has begun, 100ms to 1h. The gateway fills it with
	// bytes that clients ignore. 0 sends none.
	KeepAlive time.Duration `yaml:"keep_alive"`
	// How long the gateway still accepts connections after SIGTERM while `/readyz` fails, 0 to 1h. Unless you
	// set it, a gateway that no load balancer has been checking exits as soon as no request runs.
	ShutdownDelay time.Duration `yaml:"shutdown_delay"`
	// How long requests have to finish after `shutdown_delay`, 0 to 24h. Then they end with a retryable error.
	DrainTimeout time.Duration `yaml:"drain_timeout"`
	// A join token from `andon gateways join-tokens create`, for `andon serve gateway`. The gateway uses it once
	// to get its own credentials, and then needs neither `bus` nor `trust`.
	Join string `yaml:"join"`
	// A file with the certificate authority of a bus that speaks TLS, for a gateway that signs
	// in with `control.token`.
	CA string `yaml:"ca"`
	// The address of the control plane's bus, `nats://host:port` or `tls://host:port`, for
	// `andon serve gateway` without `join`.
	Bus string `yaml:"bus"`
	// The public keys whose orders the gateway obeys, for `andon serve gateway` without `join`. The
	// control plane prints its key when it starts.
	Trust []string `yaml:"trust"`
	// The public keys whose emergency orders are obeyed by gateways, and recorded by the
	// control plane.
	EmergencyTrust []string `yaml:"emergency_trust"`
	// The product or channel that this gateway serves. Corrections can be limited to it.
	Surface string `yaml:"surface"`
	// How callers are identified.
	Identity Identity `yaml:"identity"`
	// Which web pages may call the gateway from a browser.
	CORS CORS `yaml:"cors"`
	// How long the gateway treats its last order as current without hearing from the control
	// plane, 1s to 1h. After that, each model follows its `on_stale` setting.
	Lease time.Duration `yaml:"lease"`
	// The largest request body that is accepted, 1KiB to 1GiB.
	MaxBody Size `yaml:"max_body"`
	// A page about restrictions. Refusals link to it.
	NoticeURL string `yaml:"notice_url"`
	// A page on which callers can appeal. Refusals link to it, with their `andon-request-id` in place of
	// `{request}`.
	AppealURL string `yaml:"appeal_url"`
	// What happens to a request for a model that is not configured: `refuse`, or the name of a
	// model whose rules and upstream it gets.
	UnknownModels string `yaml:"unknown_models"`
	// A file with a country database in MMDB format, from which the country of a caller's
	// address is read. It is read again when it changes.
	GeoIP string `yaml:"geoip"`
	// The header in which a trusted proxy names the caller's country. It takes precedence over
	// `geoip`.
	CountryHeader string `yaml:"country_header"`
	// What the gateway remembers about finished calls, for previews of corrections, lists of
	// requests and traffic. Prompts are never kept, and users and addresses only as pseudonyms.
	Record Record `yaml:"record"`
	// Where OpenTelemetry traces are sent. The standard `OTEL_` variables work too.
	Tracing Tracing `yaml:"tracing"`
	// Where one line of JSON is written for each request: `stdout`, `stderr`, or the path of a
	// file, which can be rotated at any time. Left out, there is no access log.
	AccessLog string `yaml:"access_log"`
	// What is kept of callers' system prompts, for evidence: `off`, `digests` or `texts`. They
	// stay in memory until evidence is taken.
	SystemPrompts string `yaml:"system_prompts"`
	// The secret from which pseudonyms of end users and addresses are made, at least 16 bytes
	// and the same on all gateways. Left out, the control plane provides one, or it is derived from
	// `control.token`.
	PseudonymKey string `yaml:"pseudonym_key"`
	// The providers that models are served by.
	Upstreams []Upstream `yaml:"upstreams"`
	// The models that callers can use.
	Models []Model `yaml:"models"`
	// Classifiers that filters can use.
	Detectors []Detector `yaml:"detectors"`
}

// TLS protects a listener. Without it a listener speaks plaintext, which is only accepted on
// a loopback address.
type TLS struct {
	// `auto` uses certificates of the installation's own authority. `off` is plaintext, for
	// example behind a proxy that handles TLS. Leave it out if you set `cert` and `key`.
	Mode string `yaml:"mode"`
	// A file with your certificate chain in PEM, the server's certificate first. It is read
	// again when it changes.
	Cert string `yaml:"cert"`
	// A file with the private key of `cert`, mode 0600.
	Key string `yaml:"key"`
	// A file with certificate authorities. Clients must then present a certificate of one of them.
	ClientCA string `yaml:"client_ca"`
	// Further host names and addresses for the certificate, with mode `auto`.
	Hosts []string `yaml:"hosts"`
}

// On reports whether a listener is to speak TLS.
func (t *TLS) On() bool { return t.Mode == "auto" || t.Cert != "" }

// Identity says how callers are identified.
type Identity struct {
	// `keys`: by keys that Andon has issued. `header`: by headers of a trusted proxy. `open`:
	// only by their address and by what requests say themselves.
	Mode string `yaml:"mode"`
	// The networks whose identity and forwarding headers are believed. Mode `header` needs them.
	TrustedProxies []string `yaml:"trusted_proxies"`
	// The names of the headers that identify a caller. None of these headers is sent to a provider.
	Headers IdentityHeaders `yaml:"headers"`
}

// Tracing says where a gateway exports its spans.
type Tracing struct {
	// The address of an OTLP collector, such as `http://127.0.0.1:4318`. Left out, it is
	// `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` or `OTEL_EXPORTER_OTLP_ENDPOINT`. Without any of them,
	// tracing is off.
	Endpoint string `yaml:"endpoint"`
	// `http/protobuf` or `grpc`. Left out, it is `OTEL_EXPORTER_OTLP_PROTOCOL`, or else `http/protobuf`.
	Protocol string `yaml:"protocol"`
}

// Record bounds what a gateway remembers about finished calls.
type Record struct {
	// The most calls that are remembered, 1024 to 1048576. 0 remembers none.
	Requests int `yaml:"requests"`
	// How long calls are remembered, 1m to 744h.
	Keep time.Duration `yaml:"keep"`
	// Make no fingerprints of prompts. Then a search for related callers compares neither prompts
	// nor the tools that were called.
	NoFingerprints bool `yaml:"no_fingerprints"`
}

// Upstream is a provider, or any server with the API of one.
type Upstream struct {
	// The name by which models refer to it.
	Name string `yaml:"name"`
	// Its API: `openai`, `anthropic`, `gemini`, or `all` for a server that speaks each of them.
	Wire string `yaml:"wire"`
	// The program behind a self-hosted upstream: `llama.cpp`, `ollama`, `vllm` or `sglang`. Callers
	// can then use that server's own routes, such as `/v1/rerank` or Ollama's `/api/chat`. Left out,
	// an address with port 11434 is Ollama, any other `http://` address may be any of the
	// four, and an `https://` address gets none of these routes.
	Server string `yaml:"server"`
	// Its address as the provider prints it: scheme, host and an optional path. A version at
	// its end, such as `/v1`, replaces the one in the caller's path. `sim:` is the simulated
	// provider of the same process.
	BaseURL string `yaml:"base_url"`
	// Your credential at the provider. Without one, the gateway sends none of its own.
	Key string `yaml:"key"`
	// The header in which `key` is sent: in `authorization` as `Bearer KEY`, in others as it
	// is. Left out, it is the header that the API's own clients use.
	KeyHeader string `yaml:"key_header"`
	// A file with the certificate authorities that are accepted there. Left out, they are
	// those of the system and of `ANDON_EXTRA_CA_CERTS`.
	CA string `yaml:"ca"`
	// Headers of callers that this upstream must not get, besides those of CDNs, load balancers and login proxies.
	// A name can end in `*`, as in `x-acme-*`.
	DropHeaders []string `yaml:"drop_headers"`
	// Headers of callers that this upstream gets although they would be dropped, such as `x-forwarded-for`.
	// A name can end in `*`.
	PassHeaders []string `yaml:"pass_headers"`
	// How long the provider may take to start an answer, 1s to 1h. After that the model's
	// fallback answers, or the caller gets a 504. Left out, the gateway waits as long as the
	// caller does.
	AnswerWithin time.Duration `yaml:"answer_within"`
	// Whether callers may use routes that reach the whole account at the provider, such as
	// files and batches: `pass` or `refuse`. Left out, they may only if they use their own
	// credentials there, since everything in a shared account is visible to all of its users.
	Account string `yaml:"account"`
	// What happens to a request with a field that Andon does not know, while a clamp, a limit on
	// output or total tokens, or a disabled feature applies to it: `pass` or `refuse`. Use
	// `refuse` for a server whose own fields could override such a correction. Left out, it is `pass`.
	UnknownFields string `yaml:"unknown_fields"`
}

// Simulated as the base_url of an upstream stands for the simulated provider of the same process.
const Simulated = "sim:"

// Model is a model that callers can use.
type Model struct {
	// The name that callers use.
	Name string `yaml:"name"`
	// The name of the upstream that serves it.
	Upstream string `yaml:"upstream"`
	// The version that `name` stands for now, such as `gpt-x-2026-10-01`.
	Version string `yaml:"version"`
	// What the provider calls the model, such as a deployment of Azure. Left out, it is `name`.
	UpstreamModel string `yaml:"upstream_model"`
	// What happens when the gateway has lost the control plane for longer than `lease`: `hold`
	// continues under the last order, `refuse` refuses all calls, `fallback` lets the fallback
	// answer. Left out, it is `hold`.
	OnStale string `yaml:"on_stale"`
	// The model that answers while this one is stopped. It answers callers of the same API:
	// the `wire` of its upstream is the same, or `all`.
	Fallback string `yaml:"fallback"`
	// Other names that callers may use for this model.
	Aliases []string `yaml:"aliases"`
	// The model from which this one was made, such as the base of a fine-tune. Corrections of
	// the base also reach this model.
	Base string `yaml:"base"`
	// Further versions that can be served, when callers ask for them or a correction pins them.
	Versions []Version `yaml:"versions"`
	// The most concurrent calls that this model takes over from stopped models. 0 is no limit.
	FallbackCapacity int `yaml:"fallback_capacity"`
	// What its tokens cost. The clamp `session_spend` refuses models without a price.
	Price Price `yaml:"price"`
}

// Values of a model's on_stale.
const (
	Hold        = "hold"
	Refuse      = "refuse"
	UseFallback = "fallback"
)

// Version is a further version of a model.
type Version struct {
	// The version's name, for callers and for `andon pin`.
	Version string `yaml:"version"`
	// What the provider calls it. Left out, it is `version`.
	UpstreamModel string `yaml:"upstream_model"`
	// The name of the upstream that serves this version. Set it if a server runs only one model,
	// as llama.cpp does. Left out, it is the model's upstream.
	Upstream string `yaml:"upstream"`
}

// Price is what a model's tokens cost. Both prices are given, or neither.
type Price struct {
	// US dollars for a million input tokens.
	InputPerM Amount `yaml:"input_per_m"`
	// US dollars for a million output tokens.
	OutputPerM Amount `yaml:"output_per_m"`
}

// Detector is a classifier that filters and monitors ask.
type Detector struct {
	// The name that filters use.
	Name string `yaml:"name"`
	// `moderation` for an API that scores categories, `chat` for a model that judges by `policy`,
	// `classification` for a text classification model.
	Type string `yaml:"type"`
	// The address of the API with its version, such as `https://api.openai.com/v1`. With type
	// `classification`: of the endpoint itself, such as `http://guard:8000/classify`.
	URL string `yaml:"url"`
	// The credential for the API. Without one, none is sent.
	Key string `yaml:"key"`
	// The model that classifies.
	Model string `yaml:"model"`
	// With type `moderation`: the category whose score is used. Left out, it is the highest
	// score of all. With type `classification`: the label to find, or for `/classify` its index.
	Category string `yaml:"category"`
	// With type `chat`: what the model should look for, in words.
	Policy string `yaml:"policy"`
	// How long to wait for an answer, 50ms to 60s. Left out, it is 2s.
	Timeout time.Duration `yaml:"timeout"`
	// Lets it score a share of the calls in the background, and report what it finds as signals.
	Monitor Monitor `yaml:"monitor"`
}

// Default returns the section as it is when the file says nothing.
func Default() Gateway {
	return Gateway{
		Name: "gw-1", Listen: "127.0.0.1:8080", Admin: "127.0.0.1:8081", Surface: "api",
		Identity: Identity{Mode: "keys"}, Lease: 15 * time.Second, MaxBody: 32 << 20,
		CORS:        CORS{Origins: []string{AutoOrigins}},
		IdleTimeout: 620 * time.Second, KeepAlive: 15 * time.Second, ShutdownDelay: 10 * time.Second, DrainTimeout: 15 * time.Second,
		UnknownModels: "refuse", SystemPrompts: "texts",
		Record: Record{Requests: record.DefaultRequests, Keep: record.DefaultKeep},
	}
}

// Model returns the model of that name, or nil.
func (g *Gateway) Model(name string) *Model {
	return slicesx.FindPointer(g.Models, func(m *Model) bool { return m.Name == name })
}

// Speaks returns the API by which callers reach a model: its upstream's wire.
func (g *Gateway) Speaks(m *Model) string {
	for i := range g.Upstreams {
		if g.Upstreams[i].Name == m.Upstream {
			return g.Upstreams[i].Wire
		}
	}
	return ""
}

// RequestMark stands for the id of a request in Gateway.AppealURL.
const RequestMark = "{request}"
