package setup

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/yamlfile"
	"andon/internal/wire"
)

// These patterns are the signs of a private server.
var (
	addressSetting = regexp.MustCompile(`(?i)api.?base|url$|endpoint$|host$`)
	addressValue   = regexp.MustCompile(`(?i)^(https?://|[a-z0-9.-]+:[0-9]{2,5}(/|$))`)
	privateModel   = regexp.MustCompile(`(?i)(\b|_)(internal|private|local|on-?prem|in-?house|self-?hosted)(\b|_)`)
	privateKeyName = regexp.MustCompile(`^(internal|gateway|proxy|local|onprem|vllm|sglang|ollama)$`)

	// customerModel matches the models that a provider hosts under a name that its customer chose.
	customerModel = regexp.MustCompile(`^(ft:|accounts/)`)
)

// useDefaultAddress gives an entry its provider's usual address, unless anything suggests that it has another one.
func (c *conversion) useDefaultAddress(d *deployment) error {
	p, variables := d.provider, d.provider.addressVariables()
	doubt := ""
	switch misplaced := c.findMisplacedAddress(d); {
	case p.baseURL == "" && p.localURL == "":
		doubt = "Andon knows no default address for " + p.prefix
	case misplaced != nil:
		doubt = misplaced.Path + " looks like a misplaced address"
	case slices.ContainsFunc(variables, c.isInDotEnv):
		doubt = "the .env file sets an address that the import does not use"
	case !isEmpty(c.root.Get("general_settings", "key_management_system")):
		doubt = "the address may be in LiteLLM's secret manager"
	case !p.isCloud():
	case p.models != nil && !p.models.MatchString(d.model), privateModel.MatchString(d.model) && !customerModel.MatchString(d.model):
		doubt = d.model + " is not known as a public model of " + p.prefix
	case placeholderKey.MatchString(d.key.text) || isForeignKey(d.key.variable, value{text: p.baseURL}):
		doubt = "its API key is a placeholder or belongs to another provider"
	case p.isNamedForOtherServer(d.key.variable):
		doubt = d.key.variable + " looks like the key of another server"
	}
	if doubt != "" {
		return fmt.Errorf("the model has no address, and %s. Give it an api_base or set %s, and import again", doubt, variables[0])
	}
	d.address, d.isDefaulted = value{text: cmp.Or(p.baseURL, p.localURL)}, true
	return nil
}

// findMisplacedAddress returns a setting that may be an api_base with the wrong spelling or indentation, or nil.
// In model_info only names count, because it often has links to documentation.
func (c *conversion) findMisplacedAddress(d *deployment) *yamlfile.Node {
	defaults, info := c.root.Get("router_settings", "default_litellm_params"), d.entry.Get("model_info").Children()
	fields := slices.Concat(d.entry.Children(), d.params.Children(), d.credential.Children(), defaults.Children(), info)
	return slicesx.Find(fields, func(f *yamlfile.Node) bool {
		if addressSetting.MatchString(f.Key) || c.read[f] || slices.Contains(info, f) {
			return addressSetting.MatchString(f.Key) && !isEmpty(f)
		}
		v := c.resolve(&yamlfile.Node{Scalar: f.Scalar}) // A copy, so that the notes still report the setting.
		return (addressValue.MatchString(v.text) || addressSetting.MatchString(v.variable)) && !d.provider.owns(v)
	})
}

// isNamedForOtherServer reports whether the name of a key's variable mentions a private server or another provider,
// and does not mention this provider.
func (p *liteLLMProvider) isNamedForOtherServer(variable string) bool {
	parts, own := strings.Split(strings.ToLower(variable), "_"), strings.Split(p.prefix, "_")
	return !slices.Contains(parts, own[0]) && slices.ContainsFunc(parts, func(part string) bool {
		other := findProvider(part)
		isForeign := other != nil && other.isCloud() && !other.owns(value{text: p.baseURL})
		return isForeign || privateKeyName.MatchString(part) && !slices.Contains(own, part)
	})
}

// noteDefaultAddress says where the requests and the key of an entry without an address go.
func (c *conversion) noteDefaultAddress(d *deployment) {
	advice := "If LiteLLM runs with " + strings.Join(d.provider.addressVariables(), " or ") + ", set it and import again"
	if !d.provider.isCloud() {
		c.note(differs, nil, fmt.Sprintf("Models of %s without an api_base use %s. %s", d.provider.prefix, d.address.text, advice))
		return
	}
	host := parseAddress(d.address.text).Host
	c.note(publicDefault, d.entry, fmt.Sprintf("%s goes to %s with the key in %s. %s", d.name, host, c.keyVariable(d), advice))
}

// mayExpose reports whether a fallback may take the prompts of a private server to a public API. An unknown server
// counts as private if it uses plain HTTP, runs vLLM, or is in the same domain.
func (d *deployment) mayExpose(fallback *deployment) bool {
	switch to := fallback.address; {
	case isProviderAddress(d.address):
		return false
	case isProviderAddress(to):
		return true
	default:
		return !strings.HasPrefix(to.text, "http://") && fallback.provider.server != wire.VLLM && domainOf(to) != domainOf(d.address)
	}
}

// domainOf returns acme.example for llm.acme.example, and the variable for an address that is not set.
func domainOf(address value) string {
	host := parseAddress(address.text).Hostname()
	if _, parent, _ := strings.Cut(host, "."); strings.Contains(parent, ".") && net.ParseIP(host) == nil {
		return parent
	}
	return cmp.Or(host, address.variable)
}
