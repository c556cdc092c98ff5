package catalog

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"andon/internal/gateway/modellist"
	"andon/internal/gateway/sealedid"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/gateway/warning"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// Endpoint is a configured upstream, with its key in the form that is sent.
type Endpoint struct {
	settings.Upstream

	Host          *upstream.Host       // its connections
	Credentials   upstream.Credentials // nil: it has no auth setting
	AccountRules  upstream.Account     // what the operator, and not a caller, chooses there
	PassesAccount bool                 // callers may use the routes that go to the provider's account, and not to a model
	OwnAccount    *Model               // gets the requests that name no model
	Hash          sealedid.Upstream    // names it in sealed IDs
	Denials       upstream.Denials
	Windows       modellist.Windows // of the models that it lists
	Unreachable   warning.Recent    // set if the last attempt to connect to it has failed

	key         *providerKey // nil: it has no API key
	authorities *x509.CertPool
	isAzure     bool                   // its address is one of Azure's
	mayBeAzure  bool                   // its credentials may be Azure's
	isAWS       bool                   // its address is one of AWS's
	servers     wire.ServerSet         // the self-hosted servers that it may be
	mistake     atomic.Pointer[string] // what the operator has to correct; nil: nothing is known
}

// NoUpstream is the endpoint of the models that only another gateway can reach. It has no host.
var NoUpstream = &Endpoint{Wire: "all"}

// newEndpoint sets up an upstream. previous is the endpoint of the same name in the catalog before, or nil.
func (b *Builder) newEndpoint(configured settings.Upstream, source *Source, previous *Endpoint) (*Endpoint, error) {
	base, err := url.Parse(configured.BaseURL)
	if err != nil {
		return nil, fmt.Errorf("base_url is invalid: %w", err)
	}
	e := &Endpoint{
		Upstream:    configured,
		Hash:        sealedid.HashUpstream(configured.Name),
		Credentials: source.Credentials[configured.Name],
		authorities: source.Authorities[configured.Name],
		isAzure:     isAzureHost(base.Hostname()),
		isAWS:       upstream.IsAWS(configured.BaseURL),
	}
	if configured.BaseURL != b.Simulator || configured.Server != "" {
		e.servers = configured.Servers()
	}
	e.KeyHeader = http.CanonicalHeaderKey(e.KeyHeader)
	if err := e.setKey(source.Keys[e.Name], previous); err != nil {
		return nil, err
	}
	issuesKeys := b.Started.Identity.Mode == "keys"
	passesCallersKeys := !e.HasCredentials() && !issuesKeys
	e.PassesAccount = e.Account == "pass" || e.Account == "" && passesCallersKeys && !e.ChatOnly
	e.AccountRules = newAccountRules(&configured, issuesKeys)
	e.mayBeAzure = e.KeyHeader == "Api-Key" || e.Auth.Type == settings.AuthAzure || passesCallersKeys
	if err := e.setHost(b.Network, previous); err != nil {
		return nil, err
	}
	if e.Auth.Type != "" && e.Credentials == nil {
		return nil, errors.New("its cloud credentials were not provided")
	}
	return e, nil
}

// setHost takes over the previous endpoint's connections if their settings are the same, and otherwise creates a host.
func (e *Endpoint) setHost(network netx.Network, previous *Endpoint) error {
	if previous != nil && previous.BaseURL == e.BaseURL && previous.AnswerWithin == e.AnswerWithin &&
		previous.mayBeAzure == e.mayBeAzure && previous.authorities.Equal(e.authorities) {
		e.Host = previous.Host
		return nil
	}
	host, err := upstream.New(network, e.BaseURL)
	if err != nil {
		return err
	}
	host.Trust(e.authorities)
	if e.mayBeAzure {
		host.MayBeAzure()
	}
	e.Host = host
	return nil
}

func newAccountRules(u *settings.Upstream, issuesKeys bool) upstream.Account {
	account := upstream.Account{IsShared: u.HasCredentials() || issuesKeys, InferenceGeo: u.InferenceGeo, Pass: u.PassHeaders}
	if u.Wire != wires.Vertex { // There, the project is in the path.
		account.Project = u.Project
	}
	for _, name := range slices.Sorted(maps.Keys(u.AccountHeaders)) {
		account.Headers = append(account.Headers, upstream.Field{Name: name, Value: u.AccountHeaders[name]})
	}
	return account
}

// ListEndpointsNotIn returns, in the order of the configuration, the endpoints whose connections another catalog does
// not use. other may be nil.
func (k *Catalog) ListEndpointsNotIn(other *Catalog) (own []*Endpoint) {
	for _, u := range k.Settings.Upstreams {
		e := k.Endpoints[u.Name]
		if other == nil || other.Endpoints[u.Name] == nil || other.Endpoints[u.Name].Host != e.Host {
			own = append(own, e)
		}
	}
	return own
}

// UseProxies gives each new host the proxy that the environment selects. Call it before requests use the catalog.
func (k *Catalog) UseProxies(before *Catalog, log *slog.Logger) error {
	for _, e := range k.ListEndpointsNotIn(before) {
		proxy, err := netproxy.For(e.BaseURL)
		if err != nil {
			return fmt.Errorf("cannot set up the proxy for upstream %s: %w", e.Name, err)
		}
		e.Host.Proxy = proxy
		if proxy != nil {
			log.Info("requests to this upstream go through a proxy", "upstream", e.Name, "proxy", proxy.String())
		}
	}
	return nil
}

// azureDomains are the domains of Azure's endpoints, without the top-level domain, which differs by cloud.
var azureDomains = [...]string{".openai.azure.", ".cognitiveservices.azure.", ".services.ai.azure."}

func isAzureHost(host string) bool {
	host = strings.ToLower(host)
	for _, domain := range azureDomains {
		if _, top, _ := strings.Cut(host, domain); top == "com" || top == "us" || top == "cn" {
			return true
		}
	}
	return false
}

// NoteMistake keeps what a response has shown to be wrong with the configuration, and reports whether that is new.
func (e *Endpoint) NoteMistake(text string) (isNew bool) {
	previous := e.mistake.Swap(&text)
	return previous == nil || *previous != text
}

// HasMistake reports whether a mistake was noted and not cleared.
func (e *Endpoint) HasMistake() bool { return e.mistake.Load() != nil }

// ClearMistake forgets the mistake, because the provider has served a request.
func (e *Endpoint) ClearMistake() { e.mistake.Store(nil) }
