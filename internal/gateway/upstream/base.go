package upstream

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/internal/wire/route"
	"andon/internal/wire/wires"
)

// version matches the version of an API in a path.
const version = `/v[0-9]+(?:\.[0-9]+)?(?:(?:alpha|beta)[0-9]*)?`

var (
	// versioned splits a base URL's path before the version at its end. Some providers have
	// additional parts around the version.
	versioned = regexp.MustCompile(`^(.*?)((?:/openai)?` + version + `(?:/openai)?|/endpoints/openapi)$`)
	// operation matches base URLs that include an operation, which does not belong there.
	operation = regexp.MustCompile(`^(?:(.*` + version + `(?:/openai)?)/(?:chat/completions|completions|responses|messages|embeddings|moderations|images|audio|files|batches|models)(?:/.*)?|(.*?)/chat/completions)$`)
	azure     = regexp.MustCompile(`(?i)\.(?:openai|cognitiveservices|services\.ai)\.azure\.(?:com|us|cn)(?::[0-9]+)?$`)
	// azureProxy matches the hosts of Azure's API Management.
	azureProxy = regexp.MustCompile(`(?i)\.azure-api\.(?:net|us|cn)(?::[0-9]+)?$`)
	// bedrockHost matches the hosts of Bedrock, including its private endpoints.
	bedrockHost = regexp.MustCompile(`(?i)(?:^|\.)bedrock-[a-z-]+\.[a-z0-9-]+\.(?:vpce\.)?(?:amazonaws\.|api\.aws)`)
	groq        = regexp.MustCompile(`(?i)(?:^|\.)groq\.com(?::[0-9]+)?$`)
)

// called lists the versions in callers' paths, the longer ones first.
var called = [...]string{"/openai/v1", "/v1beta/openai", "/v1beta1", "/v1beta", "/v1alpha", "/v1"}

// Check returns an error if no request could succeed with this base URL and API, or "all". The
// error says what to write instead.
func Check(base, wireName string) error {
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return errors.New("must be an http:// or https:// URL with a host and an optional path")
	}
	at := u.Scheme + "://" + u.Host
	path := trimmed(u)
	if before, _, found := strings.Cut(path, "/openai/deployments"); found {
		return fmt.Errorf("the URL must not name a deployment. Use %s, and put the deployment in the model's upstream_model", at+before+"/openai/v1")
	}
	if strings.Contains(path, "/publishers/") || wireName == wires.Vertex && strings.Contains(path, "/projects/") {
		return fmt.Errorf("the URL must not name a project or a publisher. Use %s with the settings wire: vertex, project and location, "+
			"or use a URL that ends in /endpoints/openapi with wire: openai", at)
	}
	if wireName == wires.Bedrock && (strings.Contains(path+"/", "/model/") || apiSuffix.MatchString(path)) {
		return fmt.Errorf("the URL must not name a model or another API. Use %s, and put the model's ID in its upstream_model", at)
	}
	if m := operation.FindStringSubmatch(path); m != nil {
		return fmt.Errorf("the URL must not include the operation, because the gateway appends it from each request. Use %s", at+m[1]+m[2])
	}
	m := versioned.FindStringSubmatch(path)
	if m == nil {
		return nil
	}
	w := wires.ByName(wireName)
	if w == nil {
		return nil
	}
	compatible := strings.HasSuffix(m[2], "/openai") || strings.HasSuffix(m[2], "/openapi")
	switch google := strings.EqualFold(u.Hostname(), "generativelanguage.googleapis.com"); {
	case compatible && !w.Traits().OthersServe:
		return fmt.Errorf("this URL serves OpenAI's API. Use %s, or set wire: openai", at+m[1])
	case google && !compatible && w.Traits().OthersServe:
		return fmt.Errorf("this URL serves Gemini's API. Use %s, or set wire: gemini", at+"/v1beta/openai")
	}
	return nil
}

func trimmed(u *url.URL) string { return strings.TrimRight(route.Clean(u.EscapedPath()), "/") }

// settle sets the path of the base URL. A version at its end replaces the version in callers'
// paths.
func (h *Host) settle(u *url.URL) {
	h.root = trimmed(u)
	if m := versioned.FindStringSubmatch(h.root); m != nil {
		h.root, h.version = m[1], m[2]
	}
	if azure.MatchString(u.Host) && h.version == "" && (h.root == "" || h.root == "/openai") {
		h.root, h.version = "", "/openai/v1"
	}
	h.Azure = azure.MatchString(u.Host) || h.version == "/openai/v1" || h.version == "" && strings.HasSuffix(h.root, "/openai")
	if groq.MatchString(u.Host) || bedrockHost.MatchString(u.Host) { // They have /openai/v1 too, but none of Azure's other paths.
		h.Azure = false
	}
	h.isAzureHost = azure.MatchString(u.Host)
	h.isAzureProxy = azureProxy.MatchString(u.Host)
}

// IsAzure reports whether a base URL has one of Azure's own hosts.
func IsAzure(baseURL string) bool { return matchHost(azure, baseURL) }

// IsAWS reports whether a base URL has one of Bedrock's hosts.
func IsAWS(baseURL string) bool { return matchHost(bedrockHost, baseURL) }

func matchHost(hosts *regexp.Regexp, baseURL string) bool {
	u, err := url.Parse(baseURL)
	return err == nil && hosts.MatchString(u.Host)
}

// TakesAzureKey reports whether the provider's key goes into Azure's own header for a caller's path. Behind an unknown
// host, only Azure's dated paths show Azure. Others have /openai/v1 too, and all accept a bearer token there. h may be nil.
func (h *Host) TakesAzureKey(path string) bool {
	switch {
	case h == nil:
		return false
	case h.isAzureHost:
		return true
	case !h.Azure || !strings.HasPrefix(path, azurePaths):
		return false
	}
	return h.isAzureProxy || !strings.HasPrefix(path, "/openai/v1/")
}

// cutVersion splits a caller's path around its version. version is "" if there is none, as in
// Azure's dated paths.
func cutVersion(path string) (before, version, rest string) {
	if after, ok := strings.CutPrefix(path, "/upload/"); ok {
		before, path = "/upload", path[len(path)-len(after)-1:]
	}
	for _, v := range called {
		if strings.HasPrefix(path, v) && len(path) > len(v) && path[len(v)] == '/' {
			return before, v, path[len(v):]
		}
	}
	return before, "", path
}

// azurePaths is the prefix of the paths that clients for Azure use.
const azurePaths = "/openai/"

// plainPath returns a path of Azure without its version and deployment. For other providers,
// the deployment is the model's name.
func plainPath(path string) string {
	if _, v, rest := cutVersion(path); v != "" {
		return rest
	}
	if after, ok := strings.CutPrefix(path, azurePaths+"deployments/"); ok {
		if i := strings.IndexByte(after, '/'); i >= 0 {
			return after[i:]
		}
	}
	return path[len(azurePaths)-1:]
}

// Translates reports whether a caller's path is one of Azure's and has to be replaced by
// OpenAI's, since the provider is not Azure. h may be nil.
func (h *Host) Translates(path string) bool {
	return h != nil && !h.Azure && strings.HasPrefix(path, azurePaths)
}

// Query returns the provider's raw query for a caller's path and raw query.
func (h *Host) Query(path, raw string) string {
	if raw == "" || !h.Translates(path) {
		return raw
	}
	var keep []string
	for pair := range strings.SplitSeq(raw, "&") {
		name, value, _ := strings.Cut(pair, "=")
		switch plain, _ := url.QueryUnescape(name); strings.ToLower(plain) {
		case "api-version":
		case "deployment":
			keep = append(keep, "model="+value)
		default:
			keep = append(keep, pair)
		}
	}
	return strings.Join(keep, "&")
}

// MayBeAzure notes that Azure may be behind this address, although the address does not show
// it: then Azure's paths are not translated. It has no effect if the base URL has a version.
func (h *Host) MayBeAzure() { h.Azure = h.Azure || h.version == "" }

// AppendPath appends the provider's path for a caller's path. Both are escaped. If h is nil, they are equal.
func (h *Host) AppendPath(b []byte, path string) []byte {
	if h == nil {
		return append(b, path...)
	}
	b = append(b, h.root...)
	if h.Translates(path) {
		return append(append(b, cmp.Or(h.version, "/v1")...), plainPath(path)...)
	}
	if h.version == "" {
		if strings.HasSuffix(h.root, "/openai") && strings.HasPrefix(path, "/openai/") {
			path = path[len("/openai"):]
		}
		return append(b, path...)
	}
	before, v, rest := cutVersion(path)
	b = append(b, before...)
	if v != "" {
		b = append(b, h.version...)
	}
	return append(b, rest...)
}

// AppendServerPath appends the path at which a self-hosted server has one of its own routes. The version at the end of
// the base URL does not apply to them. servers are those that the host may be.
func (h *Host) AppendServerPath(b []byte, path string, servers wire.ServerSet) []byte {
	return append(append(b, h.root...), openai.ServerPath(path, servers)...)
}

// Path returns the result of AppendPath as a string.
func (h *Host) Path(path string) string { return string(h.AppendPath(nil, path)) }

// Called returns the path under which callers reach the provider's path. as is the path of the
// caller's request, which shows its version. ok is false if the path is not below the base
// URL.
func (h *Host) Called(path, as string) (_ string, ok bool) {
	if h == nil {
		return "", false
	}
	path, ok = strings.CutPrefix(path, h.root)
	if !ok || !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") {
		return "", false
	}
	_, v, _ := cutVersion(as)
	if v == "" && h.Translates(as) {
		v = "/v1"
	}
	if rest, found := strings.CutPrefix(path, h.version+"/"); found && h.version != "" && v != "" {
		return v + "/" + rest, true
	}
	return path, true
}
