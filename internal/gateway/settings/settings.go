// Package settings holds the gateway section of andon.yaml: its keys, their meaning and
// defaults, and the check of their values. Package gateway takes them as they are.
package settings

import (
	"time"

	"andon/internal/domain/record"
	"andon/internal/lib/memlimit"
	"andon/internal/lib/slicesx"
)

// Gateway is the section gateway of andon.yaml.
type Gateway struct {
	// The gateway's name. It must be unique among the gateways of one control plane: 1 to 64
	// characters without spaces, dots, slashes, `*` or `>`.
	Name string `yaml:"name"`
	// `enforce` applies corrections. `observe` only records what they would have done, and changes no request
	// or response. A change needs a restart.
	Mode string `yaml:"mode"`
	// In observe mode: the name of the upstream that gets requests with an unknown model, an unknown route or an
	// unreadable body. By default, they are refused.
	Passthrough string `yaml:"passthrough"`
	// The host and port on which the gateway accepts requests from callers.
	Listen string `yaml:"listen"`
	// The host and port for health checks, Prometheus metrics and emergency orders.
	Admin string `yaml:"admin"`
	// The TLS settings for the `listen` address.
	TLS TLS `yaml:"tls"`
	// The TLS settings for the `admin` address.
	AdminTLS TLS `yaml:"admin_tls"`
	// Whether the `admin` address serves Go's profiles under `/debug/pprof/`. They need no token.
	Pprof bool `yaml:"pprof"`
	// The endpoint for LiteLLM's generic guardrail.
	Guardrail Guardrail `yaml:"guardrail"`
	// The server for Envoy's ext_proc filter.
	ExtProc ExtProc `yaml:"ext_proc"`
	// The endpoints that coding agents and Claude Enterprise ask before each prompt and tool call.
	Hooks Hooks `yaml:"hooks"`
	// The networks of load balancers that send the PROXY protocol, version 1 or 2, to `listen`. Requests from
	// these networks must come with it, and requests from others must not.
	ProxyProtocol []string `yaml:"proxy_protocol"`
	// How long a caller's connection stays open without a request, 1s to 24h. Keep it longer than the idle
	// timeout of your load balancer.
	IdleTimeout time.Duration `yaml:"idle_timeout"`
	// How long a response that the provider has started may stay silent before the gateway sends keep-alive
	// bytes, which clients ignore. Use 100ms to 1h, or 0 to send none.
	KeepAlive time.Duration `yaml:"keep_alive"`
	// Whether streams also get keep-alives before the provider responds. Later errors then arrive as events with
	// status 200, which SDKs do not retry. A change needs a restart.
	EarlyKeepAlive bool `yaml:"early_keep_alive"`
	// How long the gateway still accepts connections after SIGTERM while `/readyz` fails, 0 to 1h. Unless you
	// set it, a gateway that no load balancer has been checking exits as soon as no request runs.
	ShutdownDelay time.Duration `yaml:"shutdown_delay"`
	// How long requests have to finish after `shutdown_delay`, 0 to 24h. Then they end with a retryable error.
	DrainTimeout time.Duration `yaml:"drain_timeout"`
	// A join token from `andon gateways join-tokens create`, for `andon serve gateway`. The gateway uses it once
	// to get its own credentials, and then needs neither `bus` nor `trust`.
	Join string `yaml:"join"`
	// The control plane's URL, as `https://host:port`, for a gateway that joins with `control.join_secret`. Such a
	// gateway needs no persistent disk, is named after its host by default, and leaves the list of gateways when it stops.
	JoinURL string `yaml:"join_url"`
	// A file with the CA certificate of the control plane's message bus. Set it if the bus uses TLS
	// and the gateway authenticates with `control.token`.
	CA string `yaml:"ca"`
	// The address of the control plane's message bus, `nats://host:port` or `tls://host:port`, for
	// `andon serve gateway` without `join`. Separate several addresses with commas. The gateway also
	// learns the addresses of standby control planes by itself.
	Bus string `yaml:"bus"`
	// The public keys that may sign the gateway's policy, for `andon serve gateway` without `join`. The
	// control plane prints its key when it starts.
	Trust []string `yaml:"trust"`
	// The public keys that may sign emergency orders. Gateways enforce these orders even while the
	// control plane is down, and the control plane records them.
	EmergencyTrust []string `yaml:"emergency_trust"`
	// The product or channel that this gateway serves. Corrections can be limited to it.
	Surface string `yaml:"surface"`
	// How callers are identified.
	Identity Identity `yaml:"identity"`
	// Which web pages may call the gateway from a browser.
	CORS CORS `yaml:"cors"`
	// How long the gateway treats its last policy as current without hearing from the control
	// plane, 1s to 1h. After that, each model follows its `on_stale` setting.
	Lease time.Duration `yaml:"lease"`
	// The largest request body that is accepted, 1KiB to 1GiB.
	MaxBody Size `yaml:"max_body"`
	// How much memory all requests and responses may take together. Beyond it, requests wait briefly and then get
	// status 503. With 0, it is a quarter of the smallest of `GOMEMLIMIT`, the cgroup's limit, the process's data limit
	// and physical memory. A value that is too small for one request of `max_body` is raised. A change needs a restart.
	MaxBuffered Size `yaml:"max_buffered"`
	// The URL of a page that explains your restrictions, such as a status page. Refusals link to it.
	NoticeURL string `yaml:"notice_url"`
	// The URL of a page where callers can appeal a restriction. Refusals link to it, and replace
	// `{request}` with the request ID.
	AppealURL string `yaml:"appeal_url"`
	// What happens to a request for a model that is not configured: `refuse`, or the name of a
	// configured model whose corrections and upstream should apply to the request.
	UnknownModels string `yaml:"unknown_models"`
	// A GeoIP database file in MMDB format, which maps a caller's IP address to a country. The
	// gateway reloads the file when it changes.
	GeoIP string `yaml:"geoip"`
	// The header in which a trusted proxy names the caller's country. It takes precedence over
	// `geoip`.
	CountryHeader string `yaml:"country_header"`
	// The history of finished requests, which previews, `andon requests` and `andon traffic` use.
	// Text is stored only with `transcripts`, and users and IP addresses only as pseudonyms.
	Record Record `yaml:"record"`
	// Where OpenTelemetry traces are sent. The standard `OTEL_` variables work too.
	Tracing Tracing `yaml:"tracing"`
	// Where one line of JSON is written for each request: `stdout`, `stderr`, or the path of a
	// file, which can be rotated at any time. By default, there is no access log.
	AccessLog string `yaml:"access_log"`
	// What the gateway keeps of callers' system prompts as incident evidence: `off`, `digests` or
	// `texts`. The data stays in memory until evidence is collected. `off` also disables change detection.
	SystemPrompts string `yaml:"system_prompts"`
	// How often a model gets a tiny real request after `andon failover`, from `100ms` to `1h`, or `off`. After eight
	// successes in a row, Andon says that the provider is back. Only one gateway sends these requests.
	RecoveryChecks string `yaml:"recovery_checks"`
	// The secret that turns end users and IP addresses into pseudonyms. It must have at least 16 bytes
	// and be the same on all gateways. By default, the control plane provides a permanent key. Changing this setting
	// unblocks the users who are blocked by pseudonym, and makes sealed IDs invalid.
	PseudonymKey string `yaml:"pseudonym_key"`
	// The providers and model servers to which the gateway forwards requests.
	Upstreams []Upstream `yaml:"upstreams"`
	// The models that callers can use.
	Models []Model `yaml:"models"`
	// A copy of LiteLLM's `model_prices_and_context_window.json`, at most 32 MiB. A model's `price` adds to its
	// entry, or replaces it if it has `input_per_m` or `per_request`. `andon config reload` reads the file again.
	PricesFile string `yaml:"prices_file"`
	// The classifiers that content filters and monitors can use.
	Detectors []Detector `yaml:"detectors"`
}

// TLS protects a listener. Without it a listener speaks plaintext, which is only accepted on
// a loopback address.
type TLS struct {
	// `auto` uses certificates from Andon's built-in certificate authority. `off` is plaintext, for
	// example behind a proxy that handles TLS. Leave it out if you set `cert` and `key`.
	Mode string `yaml:"mode"`
	// A file with your certificate chain in PEM, the server's certificate first. It is read
	// again when it changes.
	Cert string `yaml:"cert"`
	// A file with the private key of `cert`, mode 0600.
	Key string `yaml:"key"`
	// A file with CA certificates for mutual TLS. Clients must present a certificate from one of these CAs.
	ClientCA string `yaml:"client_ca"`
	// Additional host names and IP addresses for the certificate, in mode `auto`.
	Hosts []string `yaml:"hosts"`
}

// On reports whether a listener is to speak TLS.
func (t *TLS) On() bool { return t.Mode == "auto" || t.Cert != "" }

// Identity says how callers are identified.
type Identity struct {
	// How the gateway identifies callers. `keys` uses API keys that Andon has issued, and `header` uses
	// headers from a trusted proxy. `open` uses only the IP address and unverified values in the request.
	Mode string `yaml:"mode"`
	// The networks of proxies whose identity and forwarding headers the gateway trusts. Required in mode `header`.
	TrustedProxies []string `yaml:"trusted_proxies"`
	// The names of the headers that identify a caller. None of these headers is sent to a provider.
	Headers IdentityHeaders `yaml:"headers"`
	// The identity providers whose JSON Web Tokens the gateway accepts instead of an API key, in mode `keys`.
	JWT []Issuer `yaml:"jwt"`
}

// Tracing says where a gateway exports its spans.
type Tracing struct {
	// The address of an OTLP collector, such as `http://127.0.0.1:4318`. The default is
	// `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` or `OTEL_EXPORTER_OTLP_ENDPOINT`. Without any of them,
	// tracing is off.
	Endpoint string `yaml:"endpoint"`
	// `http/protobuf` or `grpc`. The default is `OTEL_EXPORTER_OTLP_PROTOCOL`, or else `http/protobuf`.
	Protocol string `yaml:"protocol"`
}

// Record limits the history of finished requests that a gateway keeps.
type Record struct {
	// The maximum number of requests in memory, 1024 to 1048576. 0 turns the history off.
	Requests int `yaml:"requests"`
	// How long requests stay in the history, 1m to 744h.
	Keep time.Duration `yaml:"keep"`
	// The disk space for older requests, which searches and exports read, but not previews. 0 keeps none.
	Disk Size `yaml:"disk"`
	// Turns off prompt fingerprints. A search for related callers then compares neither prompts
	// nor the tools that were called.
	NoFingerprints bool `yaml:"no_fingerprints"`
	// Records the text of requests and responses, encrypted, so that operators can read and search it during an
	// incident. It is off until you set its `key`.
	Transcripts Transcripts `yaml:"transcripts"`
}

// Upstream is a provider, or any server with the API of one.
type Upstream struct {
	// The name by which models refer to this upstream.
	Name string `yaml:"name"`
	// The upstream's API: `openai`, `anthropic`, `gemini`, or `all` for a server that supports all three.
	// Use `bedrock` for Amazon Bedrock, and `vertex` for Google Vertex AI.
	Wire string `yaml:"wire"`
	// With wire `openai`: the upstream serves only Chat Completions, as Anthropic's compatible endpoint does. The
	// gateway refuses other requests for its models, and does not use them as a fallback for such requests.
	ChatOnly bool `yaml:"chat_only"`
	// With `chat_only`: the upstream ignores `response_format`, and `strict` in tools. The gateway still forwards
	// requests with these fields, and the preview of a fallback counts them.
	IgnoresSchemas bool `yaml:"ignores_schemas"`
	// The program behind a self-hosted upstream: `llama.cpp`, `ollama`, `vllm` or `sglang`. Callers
	// can then use that server's own routes, such as `/v1/rerank` or Ollama's `/api/chat`. By default,
	// an address with port 11434 is Ollama, any other `http://` address may be any of the
	// four, and an `https://` address gets none of these routes.
	Server string `yaml:"server"`
	// The base URL from the provider's documentation: scheme, host and an optional path. A version at
	// its end, such as `/v1`, replaces the one in the caller's path. `sim:` is the simulated
	// provider of the same process.
	BaseURL string `yaml:"base_url"`
	// Your API key for the provider. Without `key`, `key_file` or `auth`, the gateway sends no credentials of its own.
	Key string `yaml:"key"`
	// A file that contains only the API key, instead of `key`. The gateway uses a new key about 10 seconds after the
	// file changes, without a reload. If the file becomes unreadable or invalid, the last key stays in use.
	KeyFile string `yaml:"key_file"`
	// The header in which the key is sent. `authorization` gets `Bearer KEY`, and any other header gets
	// the bare key. The default is the header that the provider's own SDKs use.
	KeyHeader string `yaml:"key_header"`
	// Cloud credentials that the gateway fetches and refreshes by itself, instead of a `key`.
	Auth Auth `yaml:"auth"`
	// The project that is billed at OpenAI, Google or Bedrock, or the ID of the workspace at Anthropic. It replaces
	// the one that a caller names. Wire `vertex` requires it.
	Project string `yaml:"project"`
	// With wire `vertex`: the location that serves requests, such as `europe-west4` or `global`. A request
	// for another location is refused.
	Location string `yaml:"location"`
	// With wire `anthropic`: where Anthropic runs requests, such as `us`. A request for another place is refused, unless
	// this is `global`. By default, the workspace's own default applies, and callers cannot replace it with `global`.
	InferenceGeo string `yaml:"inference_geo"`
	// Other headers that select an account or a region, with the values that the provider gets, such as
	// `openai-organization: org-1`. At Vertex AI, `x-goog-user-project` replaces the credentials' quota project.
	AccountHeaders map[string]string `yaml:"account_headers"`
	// A file with the CA certificates to trust for this upstream. By default, the gateway trusts the
	// system's CAs and those in `ANDON_EXTRA_CA_CERTS`.
	CA string `yaml:"ca"`
	// Request headers to remove before forwarding, in addition to those of CDNs, load balancers and login proxies.
	// A name can end in `*`, as in `x-acme-*`.
	DropHeaders []string `yaml:"drop_headers"`
	// Request headers to forward that the gateway would otherwise remove, such as `x-forwarded-for`.
	// A name can end in `*`. It also lets a query parameter or a field of that name select an account or a region.
	PassHeaders []string `yaml:"pass_headers"`
	// The timeout for the provider to send text, reasoning or a tool call, 1s to 1h. Pings and
	// opening events do not count. After that, the model's fallback
	// serves the request, or the caller gets a 504. By default, the gateway waits as long as the
	// caller does, but at most 1h for a request of more than 1 MiB.
	AnswerWithin time.Duration `yaml:"answer_within"`
	// Whether callers may use routes that reach the whole account at the provider, such as
	// files and batches: `pass` or `refuse`. By default, they may only if they use their own
	// credentials there, since everything in a shared account is visible to all of its users.
	Account string `yaml:"account"`
	// Whether the IDs of stored responses and containers are sealed, so that they work only for the organization that
	// got them. With `false`, callers get the provider's own IDs, and any caller who knows one
	// can continue, fetch or delete that response.
	SealIDs *bool `yaml:"seal_ids"`
	// What happens to a request with a field that Andon does not know, while a clamp, a limit on
	// output or total tokens, or a disabled feature applies to it: `pass` or `refuse`. Use
	// `refuse` for a server whose own fields could override such a correction. The default is `pass`.
	UnknownFields string `yaml:"unknown_fields"`
}

// Simulated as the base_url of an upstream stands for the simulated provider of the same process.
const Simulated = "sim:"

// Model is a model that callers can use.
type Model struct {
	// The model name that callers send in their requests.
	Name string `yaml:"name"`
	// The name of the upstream that serves this model. With `guardrail`, `ext_proc` or `hooks` you can omit it,
	// and the model is then not available through the proxy.
	Upstream string `yaml:"upstream"`
	// The version that `name` stands for now, such as `gpt-x-2026-10-01`.
	Version string `yaml:"version"`
	// The provider's name for the model, such as an Azure deployment. The default is `name`.
	UpstreamModel string `yaml:"upstream_model"`
	// What happens when the gateway has lost the control plane for longer than `lease`: `hold`
	// keeps the last policy, `refuse` refuses all requests, and `fallback` sends requests to the
	// fallback model. The default is `hold`.
	OnStale string `yaml:"on_stale"`
	// The model that serves requests while this one is stopped. It can serve only callers of the
	// same API, so its upstream needs the same `wire`, or `all`. Requests for Claude can also move
	// between the wires `anthropic`, `bedrock` and `vertex`.
	Fallback string `yaml:"fallback"`
	// What happens when the provider withdraws the model: `pass` (default) returns its error, and
	// `fallback` sends requests to the fallback model. The model must have answered under the
	// upstream's `key` within the last seven days.
	OnWithdrawn string `yaml:"on_withdrawn"`
	// What happens when the provider answers 5xx or 408, reports an error inside a 200, cannot be
	// reached, lacks capacity, rejects the gateway's key, says that the account is disabled or has no
	// credit left, or gives nearly all callers the same error or an empty response:
	// `pass` (default) returns the error, and `fallback` sends requests to the fallback model.
	OnFailing string `yaml:"on_failing"`
	// Other names that callers may use for this model.
	Aliases []string `yaml:"aliases"`
	// The model from which this one was made, such as the base of a fine-tune. Corrections of
	// the base model also apply to this model.
	Base string `yaml:"base"`
	// The model that this entry serves, if you buy it from several sellers. Corrections of that model also apply
	// to this entry, and its name needs no entry of its own. On Bedrock and Vertex AI, the default is the
	// name within the model ID. This entry inherits a missing price from the entry that it names, and also
	// missing `versions` if both ask their providers for the same name.
	SameAs string `yaml:"same_as"`
	// Additional versions that callers can request, or that you can roll back to with `andon pin`.
	Versions []Version `yaml:"versions"`
	// The maximum number of concurrent requests that this model serves as a fallback. 0 means no limit.
	FallbackCapacity int `yaml:"fallback_capacity"`
	// The model's prices. Spend limits and `session_spend` clamps refuse models and request options without a price.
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
	// The provider's name for this version. The default is `version`.
	UpstreamModel string `yaml:"upstream_model"`
	// The name of the upstream that serves this version. Set it if a server runs only one model,
	// as llama.cpp does. The default is the model's upstream.
	Upstream string `yaml:"upstream"`
}

// Detector is a classifier that content filters and monitors use to score text.
type Detector struct {
	// The name by which filters refer to this detector, 1 to 64 characters. `patterns` is reserved.
	Name string `yaml:"name"`
	// `moderation` for an API that scores categories, `chat` for a model that judges by `policy`,
	// `classification` for a text classification model, `builtin` for the detector named `secrets` or
	// `personal-data`. `secrets` monitors all prompts unless you list it here.
	Type string `yaml:"type"`
	// The address of the API with its version, such as `https://api.openai.com/v1`. With type
	// `classification`, give the full endpoint, such as `http://guard:8000/classify`.
	URL string `yaml:"url"`
	// The API key for the classifier. If you omit it, no key is sent.
	Key string `yaml:"key"`
	// The name of the model that classifies the text.
	Model string `yaml:"model"`
	// With type `moderation`: the category whose score is used. The default is the highest
	// score of all. With type `classification`: the label to find, or for `/classify` its index.
	// With the format `llama-guard`, `qwen3guard` or those of Granite Guardian: the category to find.
	Category string `yaml:"category"`
	// With type `chat`: the reply format of a guard model, which is `llama-guard`, `qwen3guard`, `shieldgemma`,
	// `granite-guardian` (3.0 to 3.3), `granite-guardian-4` (4.1) or `gpt-oss-safeguard`. Omit it for a general chat model.
	Format string `yaml:"format"`
	// For a general chat model, `gpt-oss-safeguard` and optionally `shieldgemma` or `granite-guardian-4`: what the model should look for.
	Policy string `yaml:"policy"`
	// How much of a request the detector gets: `all`, or `latest` for only the newest turn, without the system prompt, the
	// definitions of tools and the history. `latest` misses text in a history that the caller has forged. It does not
	// apply to reviews of sessions or searches of transcripts. The default is `all`.
	Sees string `yaml:"sees"`
	// The timeout for the classifier's response, 50ms to 60s. The default is 2s.
	Timeout time.Duration `yaml:"timeout"`
	// For a general chat model: the size of the steps that it gets in one review of a session, 4KiB to 16MiB. It must fit
	// the model's context. The default is 256KiB.
	MaxInput Size `yaml:"max_input"`
	// Makes the detector score a sample of requests in the background and report matches as signals.
	Monitor Monitor `yaml:"monitor"`
}

// Default returns the section as it is when the file says nothing.
func Default() Gateway {
	return Gateway{
		Name: "gw-1", Mode: Enforce, Listen: "127.0.0.1:8080", Admin: "127.0.0.1:8081", Surface: "api",
		Identity: Identity{Mode: "keys"}, Lease: 15 * time.Second, MaxBody: 32 << 20,
		CORS:        CORS{Origins: []string{AutoOrigins}},
		IdleTimeout: 620 * time.Second, KeepAlive: 15 * time.Second, ShutdownDelay: 10 * time.Second, DrainTimeout: 15 * time.Second,
		UnknownModels: "refuse", SystemPrompts: "texts", RecoveryChecks: "15s",
		Record: Record{Requests: record.DefaultRequests, Keep: record.DefaultKeep, Disk: 1 << 30, Transcripts: defaultTranscripts},
	}
}

// Model returns the model of that name, or nil.
func (g *Gateway) Model(name string) *Model {
	return slicesx.FindPointer(g.Models, func(m *Model) bool { return m.Name == name })
}

// Speaks returns the API by which callers reach a model: its upstream's wire, or "all" if it has no upstream.
func (g *Gateway) Speaks(m *Model) string {
	if m.Upstream == "" && g.AdvisesOthers() {
		return "all"
	}
	for i := range g.Upstreams {
		if g.Upstreams[i].Name == m.Upstream {
			return g.Upstreams[i].Wire
		}
	}
	return ""
}

// RequestMark stands for the id of a request in Gateway.AppealURL.
const RequestMark = "{request}"

// Observes reports whether the gateway is in observe mode.
func (g *Gateway) Observes() bool { return g.Mode == Observe }

// AdvisesOthers reports whether another gateway or an agent asks this one about its requests. They reach the providers
// themselves, so this one needs no upstreams.
func (g *Gateway) AdvisesOthers() bool {
	return g.Guardrail.Key != "" || g.ExtProc.Listen != "" || g.Hooks.On()
}

// Ephemeral reports whether the gateway joins with the join secret, and leaves when it shuts down.
func (g *Gateway) Ephemeral() bool { return g.JoinURL != "" }

// RecoveryCheckInterval returns the value of recovery_checks. It is 0 if that is off or invalid.
func (g *Gateway) RecoveryCheckInterval() time.Duration {
	interval, err := time.ParseDuration(g.RecoveryChecks)
	if err != nil || interval < 100*time.Millisecond || interval > time.Hour {
		return 0
	}
	return interval
}

// BufferLimit returns max_buffered or its default, in bytes. The budget raises it if a request of max_body needs more.
func (g *Gateway) BufferLimit() int64 {
	if g.MaxBuffered > 0 {
		return int64(g.MaxBuffered)
	}
	return memlimit.Find() / 4
}
