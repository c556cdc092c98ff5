package setup

// This file replaces a file's default models by those that the providers list.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/netx"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/wire/wires"
	"andon/order"
)

// maxDiscoveredNames limits the models and versions in a file. With an entry for Chat Completions for each of them,
// a gateway can still report all their names.
const maxDiscoveredNames = 2000

// DiscoverModels asks the providers for their models, and puts those into the file. A provider whose list is not
// available keeps its default models, and gets a warning. The only error is that ctx has ended.
//
// Call it after ApplyBaseURLs, and before AddChatEntries.
func (f *File) DiscoverModels(ctx context.Context, network netx.Network, providers []Provider, getenv func(string) string) (warnings []string, err error) {
	transport := &http.Transport{DialContext: network.DialContext, Proxy: http.ProxyFromEnvironment}
	defer transport.CloseIdleConnections()
	fetched := make([]*modelList, len(providers))
	failures := make([]error, len(providers))
	var requests sync.WaitGroup
	for i, p := range providers {
		requests.Go(func() { fetched[i], failures[i] = f.askProvider(ctx, transport, p, getenv) })
	}
	requests.Wait()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	selfHosted := slicesx.Filter(f.Models, func(m settings.Model) bool {
		return !slices.ContainsFunc(providers, func(p Provider) bool { return p.Name == m.Upstream })
	})
	lists := slicesx.Map(providers, func(p Provider) *modelList { return &modelList{provider: p.Name, names: p.Models} })
	for i, p := range providers {
		if failures[i] != nil {
			warnings = append(warnings, p.describeFailure(failures[i]))
			continue
		}
		extended := slices.Clone(lists)
		extended[i] = fetched[i]
		models := arrangeModels(selfHosted, extended)
		if countNames(models) > maxDiscoveredNames {
			tooMany := &listError{fmt.Sprintf("the file would have more than %d models and versions", maxDiscoveredNames), addByHand}
			warnings = append(warnings, p.describeFailure(tooMany))
			continue
		}
		lists = extended
		f.Models = models
		if fetched[i].invalid > 0 {
			warnings = append(warnings, fmt.Sprintf("Left out %s of %s, because a name must have 1 to 200 characters, without spaces or symbols such as $. %s.",
				words.Plural(int64(fetched[i].invalid), "model"), p.Name, addByHand))
		}
	}
	f.lacksChat = map[string]map[string]bool{}
	for _, list := range lists {
		f.lacksChat[list.provider] = list.lacksChat
	}
	return warnings, nil
}

// askProvider returns a provider's models. It sends no request if the key may be meant for somebody else.
func (f *File) askProvider(ctx context.Context, transport http.RoundTripper, p Provider, getenv func(string) string) (*modelList, error) {
	keyVariable := p.Variables[0]
	key := strings.TrimSpace(getenv(keyVariable))
	if key == "" {
		return nil, &listError{keyVariable + " is not set", "Set it to the provider's API key"}
	}
	if order.HideSecrets(key) != key {
		return nil, &listError{keyVariable + " has an Andon API key", "Set it to the provider's API key"}
	}
	if variable := p.findBaseURLVariable(getenv); variable != "" {
		_, err := p.parseBaseURL(getenv(variable), key, f.GatewayPort())
		if err != nil {
			return nil, &listError{variable + " is not usable, and the API key may be meant only for that address", "Correct or unset " + variable}
		}
	}
	p.BaseURL = f.Upstreams[slices.Index(f.ProviderNames(), p.Name)].BaseURL
	if upstream.IsAzure(p.BaseURL) {
		return nil, &listError{"Azure lists its catalog instead of your deployments", addByHand}
	}
	list, err := p.fetchModels(ctx, transport, key)
	if err != nil {
		return nil, err
	}
	list.names = append(list.names, p.findUnlistedDefaults(list.names)...)
	return list, nil
}

// findUnlistedDefaults returns the models that the provider serves although its list may lack them.
func (p *Provider) findUnlistedDefaults(listed []string) []string {
	if p.Name == "perplexity" { // Its list has only the names for its Agent API.
		return p.Models
	}
	if p.Name == wires.Anthropic { // It lists some models only by their snapshots, and serves each under its name without the date.
		return slicesx.Map(listed, func(name string) string {
			family, _ := effect.SplitDate(name)
			return family
		})
	}
	return slicesx.Filter(p.Models, func(model string) bool {
		return slices.ContainsFunc(listed, func(name string) bool {
			found, ok := findModel(name, func(other string) bool { return other == model })
			return ok && found.Version == name && !found.Tuned
		})
	})
}

// describeFailure returns the warning for a provider that keeps its default models.
func (p *Provider) describeFailure(err error) string {
	advice := checkAddress
	if explained, ok := errors.AsType[*listError](err); ok {
		advice = explained.advice
	}
	if advice != addByHand {
		advice += ", and then delete the file and run this command again"
	}
	return fmt.Sprintf("Could not list the models of %s, because %v. Andon wrote its defaults instead: %s. %s.", p.Name, err, words.And(p.Models), advice)
}

func countNames(models []settings.Model) int {
	count := len(models)
	for i := range models {
		count += len(models[i].Versions)
	}
	return count
}
