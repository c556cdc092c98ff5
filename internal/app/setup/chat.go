package setup

import (
	"cmp"
	"regexp"
	"slices"

	"andon/internal/gateway/settings"
)

// chatEndpoint is where a maker with its own API also offers OpenAI's Chat Completions.
type chatEndpoint struct {
	path           string
	ignoresSchemas bool
}

// chatEndpoints has the endpoints by provider. Both take the provider's usual key as a bearer token.
var chatEndpoints = map[string]chatEndpoint{
	"anthropic": {path: "/v1", ignoresSchemas: true},
	"gemini":    {path: "/v1beta/openai"},
}

const chatSuffix = "-chat"

var trailingVersion = regexp.MustCompile(`/v1(alpha|beta)?$`)

// AddChatEntries gives the models of Anthropic and Gemini a second entry for Chat Completions, if the file has another
// provider that could fail over to them. It returns the names of these entries. Call it after ApplyBaseURLs.
//
// It sets no fallback, because sending prompts to another company is the operator's decision.
func (f *File) AddChatEntries() (names []string) {
	if len(f.Upstreams) < 2 {
		return nil
	}
	for _, own := range f.Upstreams {
		endpoint, ok := chatEndpoints[own.Name]
		if !ok {
			continue
		}
		chat := settings.Upstream{
			Name:           own.Name + chatSuffix,
			Wire:           "openai",
			BaseURL:        trailingVersion.ReplaceAllString(own.BaseURL, "") + endpoint.path,
			Key:            own.Key,
			ChatOnly:       true,
			IgnoresSchemas: endpoint.ignoresSchemas,
		}
		f.Upstreams = append(f.Upstreams, chat)
		for _, m := range f.Models {
			providersName := cmp.Or(m.UpstreamModel, m.Name)
			if m.Upstream != own.Name || f.lacksChat[own.Name][providersName] {
				continue
			}
			entry := settings.Model{
				Name:          uniqueName(m.Name+chatSuffix, "-", f.hasModelName),
				Upstream:      chat.Name,
				UpstreamModel: providersName,
				SameAs:        cmp.Or(m.SameAs, m.Name),
			}
			f.Models = append(f.Models, entry)
			names = append(names, entry.Name)
		}
	}
	return names
}

func (f *File) hasModelName(name string) bool {
	return slices.ContainsFunc(f.Models, func(m settings.Model) bool { return m.Name == name })
}
