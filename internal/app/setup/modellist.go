package setup

// This file asks a hosted provider for the names of its models.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/internal/gateway/upstream"
	"andon/internal/lib/bounded"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
	"andon/internal/wire/wires"
)

// These limits apply to all pages of one provider's list together.
const (
	listTimeout    = 20 * time.Second
	maxListBytes   = 16 << 20
	maxListPages   = 100
	maxListedNames = 10_000
	maxSynonyms    = 16 // of one name
)

const (
	checkAddress = "Check the provider's base URL"
	addByHand    = "Add the models that you need to the file by hand"
	checkNetwork = "Check your network and the provider's status"
)

// listEndpoint is where and how a provider lists its models.
type listEndpoint struct {
	path            string // as a caller of the gateway would write it
	header          http.Header
	sizeParameter   string
	cursorParameter string
}

var usualListEndpoint = listEndpoint{path: "/v1/models", cursorParameter: "after"}

// listEndpoints has the providers whose endpoint is not the usual one.
var listEndpoints = map[string]*listEndpoint{
	"anthropic": {path: "/v1/models", sizeParameter: "limit", cursorParameter: "after_id", header: http.Header{"Anthropic-Version": {"2023-06-01"}}},
	"gemini":    {path: "/v1beta/models", sizeParameter: "pageSize", cursorParameter: "pageToken"},
}

// listError says why a provider's models are unknown, and what the operator can do about it.
type listError struct {
	cause  string // a clause that can follow "because"
	advice string // a sentence without its period
}

func (e *listError) Error() string { return e.cause }

// modelList has the models of one provider.
type modelList struct {
	provider  string
	names     []string
	lacksChat map[string]bool     // the models that are known to generate no text, such as those for embeddings
	synonyms  map[string][]string // the other names that the provider declares for a listed one
	invalid   int                 // how many names were left out
}

// modelPage is one page of a list, in the format of OpenAI, Anthropic or Gemini.
type modelPage struct {
	Data []struct {
		ID        string
		Aliases   []string // from Mistral
		Canonical string   `json:"canonical_slug"` // from OpenRouter
	}
	HasMore bool   `json:"has_more"` // from Anthropic
	LastID  string `json:"last_id"`

	Models []struct { // from Gemini
		Name    string
		Methods []string `json:"supportedGenerationMethods"`
	}
	NextPageToken string
}

// validName excludes "$", with which a name could read a variable of the gateway, and characters that would make the
// model hard to name in a command, such as spaces and commas.
var validName = regexp.MustCompile(`^[A-Za-z0-9@~][A-Za-z0-9@~_.:/+=#-]{0,199}$`)

// fetchModels reads all pages of the provider's list at its BaseURL.
func (p *Provider) fetchModels(ctx context.Context, transport http.RoundTripper, key string) (*modelList, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	list := &modelList{provider: p.Name, lacksChat: map[string]bool{}, synonyms: map[string][]string{}}
	remainingBytes := maxListBytes
	cursor := ""
	for range maxListPages {
		data, err := p.fetchPage(ctx, transport, key, cursor, remainingBytes)
		if err != nil {
			return nil, err
		}
		remainingBytes -= len(data)
		cursor, err = list.addPage(data, key)
		if err != nil {
			return nil, err
		}
		if cursor != "" {
			continue
		}
		if len(list.names) == 0 {
			return nil, &listError{"its list has no usable model", "Check that the API key has access to models"}
		}
		return list, nil
	}
	return nil, &listError{fmt.Sprintf("its list has more than %d pages", maxListPages), addByHand}
}

// newListRequest returns the request for one page. The cursor of the first page is "".
func (p *Provider) newListRequest(ctx context.Context, key, cursor string) (*http.Request, error) {
	endpoint := cmp.Or(listEndpoints[p.Name], &usualListEndpoint)
	header := http.Header{}
	maps.Copy(header, endpoint.header)
	if keyHeader := wires.ByName(p.Wire).Traits().KeyHeader; keyHeader != "Authorization" {
		header.Set(keyHeader, key)
	} else {
		header.Set("Authorization", "Bearer "+key)
	}
	query := url.Values{}
	if endpoint.sizeParameter != "" {
		query.Set(endpoint.sizeParameter, "1000") // Neither Anthropic nor Gemini offers larger pages.
	}
	if cursor != "" {
		query.Set(endpoint.cursorParameter, cursor)
	}
	host, err := upstream.New(netx.Network{}, p.BaseURL) // It joins the paths as a gateway does, and does not connect.
	if err != nil {
		return nil, err
	}
	address := parseAddress(p.BaseURL).Scheme + "://" + host.Name + host.Path(endpoint.path)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	request.URL.RawQuery = query.Encode()
	request.Header = header
	return request, nil
}

// fetchPage returns the body of one page. Its errors never quote a body, because providers repeat keys there.
func (p *Provider) fetchPage(ctx context.Context, transport http.RoundTripper, key, cursor string, maxBytes int) ([]byte, error) {
	request, err := p.newListRequest(ctx, key, cursor)
	if err != nil {
		return nil, err
	}
	response, err := sendWithoutRedirects(transport, request)
	if err != nil {
		return nil, explainFailedRequest(ctx, err, key)
	}
	defer response.Body.Close()
	data, err := bounded.ReadAll("the list", response.Body, maxBytes)
	status := response.StatusCode
	switch {
	case upstream.RejectsKey(status, data):
		return nil, &listError{fmt.Sprintf("it rejected the API key with status %d", status), "Check " + p.Variables[0] + " and its permission to list models"}
	case status/100 == 3:
		return nil, &listError{"it answered with a redirect, which Andon does not follow with an API key", checkAddress}
	case status == http.StatusTooManyRequests || status >= 500:
		return nil, &listError{fmt.Sprintf("it returned status %d", status), "Check the provider's status"}
	case status != http.StatusOK:
		return nil, &listError{fmt.Sprintf("it returned status %d", status), checkAddress}
	case bounded.IsTooLarge(err):
		return nil, &listError{fmt.Sprintf("its list is larger than %d MiB", maxListBytes>>20), addByHand}
	case err != nil:
		return nil, explainFailedRequest(ctx, err, key)
	}
	return data, nil
}

// explainFailedRequest describes a timeout or an error of the connection.
func explainFailedRequest(ctx context.Context, err error, key string) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return &listError{fmt.Sprintf("it did not answer within %d seconds", listTimeout/time.Second), checkNetwork}
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err // The URL has the provider's cursor, which can be any text.
	}
	text := netproxy.ExplainAuthority(err).Error()
	if showsKey(text, key) { // Go quotes a response that is not HTTP.
		text = "the response is invalid"
	}
	return &listError{"the request failed (" + text + ")", checkNetwork}
}

// showsKey reports whether a text contains a key. Short keys are placeholders for proxies, and match by chance.
func showsKey(text, key string) bool { return len(key) >= 8 && strings.Contains(text, key) }

// addPage adds the models of a page, and returns the cursor of the next page, or "" after the last one.
func (l *modelList) addPage(data []byte, key string) (cursor string, err error) {
	var page modelPage
	var target any = &page
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("[")) { // Together returns a bare array.
		target = &page.Data
	}
	err = json.Unmarshal(data, target)
	if err != nil || page.HasMore && page.LastID == "" {
		return "", &listError{"its response is not a list of models", checkAddress}
	}
	if len(l.names)+len(page.Data)+len(page.Models) > maxListedNames {
		return "", &listError{fmt.Sprintf("it lists more than %d names", maxListedNames), addByHand}
	}
	for _, model := range page.Data {
		l.addName(model.ID, key)
		for _, other := range append(model.Aliases, model.Canonical) {
			if other != model.ID && validName.MatchString(other) && !showsKey(other, key) && len(l.synonyms[model.ID]) < maxSynonyms {
				l.synonyms[model.ID] = append(l.synonyms[model.ID], other)
			}
		}
	}
	for _, model := range page.Models {
		name := strings.TrimPrefix(model.Name, "models/")
		l.addName(name, key)
		l.lacksChat[name] = len(model.Methods) > 0 && !slices.Contains(model.Methods, "generateContent")
	}
	if !page.HasMore {
		page.LastID = ""
	}
	return cmp.Or(page.NextPageToken, page.LastID), nil
}

func (l *modelList) addName(name, key string) {
	if !validName.MatchString(name) || showsKey(name, key) {
		l.invalid++
		return
	}
	l.names = append(l.names, name)
}
