package setup

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/gateway/upstream"
	"andon/internal/lib/yamlfile"
	"andon/internal/wire/gemini"
	"andon/internal/wire/openai"
	"andon/internal/wire/wires"
)

// deployment is an entry of LiteLLM's model_list.
type deployment struct {
	entry, params *yamlfile.Node
	credential    *yamlfile.Node
	name          string // that callers use
	model         string // that the provider uses
	provider      *liteLLMProvider
	address       value // without a variable if the new file must have the text
	key           value
	needsNewKey   bool // the key must come from a variable that the configuration does not name
	isDefaulted   bool // the address is the provider's usual one, because the configuration gives none
	timeout       time.Duration
	baseModel     string      // the model behind an Azure deployment, if the entry names it
	importedAs    string      // the name of its entry in the new file
	parent        *deployment // whose corrections have to apply to it too, or nil
}

var (
	// routingPrefix tells LiteLLM how to treat a model, and is no part of its name.
	routingPrefix  = regexp.MustCompile(`^((gpt5_series|o_series|responses|chat_completions)/)+`)
	operationPath  = regexp.MustCompile(`/(chat/completions|completions|embeddings|responses|messages|api/chat|api/generate)$`)
	deploymentPath = regexp.MustCompile(`/openai/deployments/([^/]+).*`)
	placeholderKey = regexp.MustCompile(`(?i)^(sk[-_])?(my[-_])?(empty|none|null|n/?a|x+|-|no|dummy|fake|placeholder|unused|` +
		`any(thing)?|ignored|ollama|lm[-_]?studio|no[-_ ]?(api[-_ ]?)?key|no[-_ ]?(auth|need)|not[-_ ]?(needed|required|used))` +
		`([-_ ]?(api[-_ ]?)?key)?([-_ ](needed|required))?$`)
)

// readDeployment reads an entry. An error says why the entry is left out.
func (c *conversion) readDeployment(entry *yamlfile.Node) (*deployment, error) {
	d := &deployment{entry: entry, params: entry.Get("litellm_params")}
	name, model := c.resolve(entry.Get("model_name")), c.resolve(d.params.Get("model"))
	prefix := c.resolve(d.params.Get("custom_llm_provider"))
	d.name, d.model = name.text, model.text
	for _, v := range []value{name, model, prefix} {
		switch {
		case v.text == "" && v.variable != "":
			return d, fmt.Errorf("the variable %s is not set. Set it and import again", v.variable)
		case strings.Contains(v.text, "*"):
			return d, errors.New("wildcards are not supported. Add each model that callers use by name")
		case strings.Contains(v.text, "$"):
			return d, errors.New("its name or model contains a $. Write os.environ/NAME for a variable")
		}
	}
	if !isEmpty(d.params.Get("mock_response")) {
		return d, errors.New("it has a mock_response, so LiteLLM never calls its provider")
	}
	if err := d.setProvider(prefix.text); err != nil {
		return d, err
	}
	if err := c.findAddress(d); err != nil {
		return d, err
	}
	if err := d.normalizeAddress(); err != nil {
		return d, err
	}
	c.chooseKey(d)
	c.readTimeout(d)
	if d.provider.isAzure() {
		baseModel := c.resolve(cmp.Or(entry.Get("model_info", "base_model"), d.params.Get("base_model")))
		_, d.baseModel = path.Split(baseModel.text)
	}
	return d, nil
}

// isEmbedding reports whether the entry's mode or one of its names shows an embedding model.
func (d *deployment) isEmbedding() bool {
	if mode := d.entry.Get("model_info", "mode"); !isEmpty(mode) {
		return mode.Scalar == "embedding"
	}
	return strings.Contains(d.identifyModel(), "embed") || strings.Contains(d.name, "embedding")
}

// setProvider finds the provider, and removes LiteLLM's prefixes from the model.
func (d *deployment) setProvider(prefix string) error {
	if before, _, found := strings.Cut(d.model, "/"); found {
		prefix = cmp.Or(prefix, before)
	}
	prefix = cmp.Or(prefix, guessPrefix(d.model))
	if cloud := cloudNames[prefix]; cloud != "" {
		return fmt.Errorf("a gateway serves %s through that cloud's own APIs, and does not translate requests as LiteLLM does. "+
			"Add the model as docs/integrations/clouds.md describes", cloud)
	}
	d.provider = findProvider(prefix)
	if d.provider == nil {
		return fmt.Errorf("the provider %s is not supported. If it has an OpenAI-compatible API, write openai/MODEL with an api_base", prefix)
	}
	d.model = strings.TrimPrefix(d.model, prefix+"/")
	d.model = routingPrefix.ReplaceAllString(d.model, "")
	if d.name == "" || d.model == "" {
		return errors.New("it has no model_name, or no model in litellm_params")
	}
	if prefix == "fireworks_ai" && !strings.HasPrefix(d.model, "accounts/") {
		d.model = "accounts/fireworks/models/" + d.model
	}
	return nil
}

// findAddress looks in every place from which LiteLLM takes an address. It also finds the key that goes with it.
func (c *conversion) findAddress(d *deployment) error {
	library := c.root.Get("litellm_settings")
	for _, v := range []value{c.firstVariable("USE_LITELLM_PROXY"),
		c.resolve(d.params.Get("use_litellm_proxy")), c.resolve(library.Get("use_litellm_proxy"))} {
		if v.isGiven() && !strings.EqualFold(v.text, "false") {
			return errors.New("use_litellm_proxy sends the model's requests to another proxy. Write litellm_proxy/MODEL with an api_base")
		}
	}
	credential, err := c.findCredential(d)
	if err != nil {
		return err
	}
	d.credential = credential
	d.key = cmp.Or(c.resolve(credential.Get("api_key")), c.resolve(d.params.Get("api_key")))
	// Which of these places wins depends on the route and on LiteLLM's version, so they must agree.
	places := []*yamlfile.Node{d.params, credential, c.root.Get("router_settings", "default_litellm_params")}
	hasAddress := func(n *yamlfile.Node) bool { return !isEmpty(n.Get("api_base")) || !isEmpty(n.Get("base_url")) }
	if d.provider.prefix == "ollama" || d.provider.isDefault && !slices.ContainsFunc(places, hasAddress) {
		places = append(places, library)
	}
	for _, place := range places {
		for _, n := range []*yamlfile.Node{place.Get("api_base"), place.Get("base_url")} {
			if isEmpty(n) {
				continue
			}
			address := c.resolve(n)
			if !address.isGiven() || d.address.isGiven() && address != d.address {
				return fmt.Errorf("the model's address is unclear because of %s. Give the model exactly one api_base", n.Path)
			}
			d.address, d.key = address, cmp.Or(d.key, c.resolve(place.Get("api_key")))
		}
	}
	if d.address.isGiven() {
		return nil
	}
	if hasAddress(library) {
		return errors.New("it is unclear whether litellm_settings.api_base applies to this model. Give the model its own api_base")
	}
	if d.address = c.firstVariable(d.provider.addressVariables()...); d.address.isGiven() {
		d.key = cmp.Or(d.key, c.firstVariable(d.provider.keyVariables()...))
		return nil
	}
	return c.useDefaultAddress(d)
}

// findCredential returns the values of the credential that an entry names, or nil if it names none.
func (c *conversion) findCredential(d *deployment) (*yamlfile.Node, error) {
	const setting = "litellm_credential_name"
	name := c.resolve(cmp.Or(d.params.Get(setting), c.root.Get("router_settings", "default_litellm_params", setting)))
	if !name.isGiven() {
		return nil, nil
	}
	for _, credential := range slices.Backward(c.root.Get("credential_list").Children()) {
		if c.resolve(credential.Get("credential_name")) == name {
			return credential.Get("credential_values"), nil
		}
	}
	return nil, fmt.Errorf("its credential %s is not in credential_list, so its address is unknown. Give it an api_base",
		name.textOrVariable())
}

// normalizeAddress turns the address into a base URL that the gateway accepts. Its errors never show the address,
// which may contain a secret.
func (d *deployment) normalizeAddress() error {
	given, p := d.address.text, d.provider
	if given == "" {
		return nil // The gateway does not start until the variable is set.
	}
	u := parseAddress(given)
	if p.isAzure() && len(u.Query()) == 1 && u.Query().Has("api-version") {
		u.RawQuery = ""
	}
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" || strings.Contains(given, "$") {
		return errors.New("the model's address contains credentials, a query or a $. Put the key into api_key")
	}
	u.Path = operationPath.ReplaceAllString(strings.TrimRight(u.Path, "/"), "")
	if match := deploymentPath.FindStringSubmatch(u.Path); match != nil {
		d.model, u.Path = match[1], strings.TrimSuffix(u.Path, match[0])
	}
	switch isOwn := p.owns(d.address); {
	case p.isAzure() && strings.Contains(u.Path, "/anthropic"):
		return errors.New("the model uses Anthropic's API on Azure, which cannot be imported. Add an upstream with wire: anthropic yourself")
	case p.isAzure() && isOwn:
		u.Path = ""
	case p.prefix == "azure" && !strings.HasSuffix(u.Path, "/v1"):
		u.Path = strings.TrimSuffix(u.Path, "/openai") + "/openai/v1"
	case p.wire != "" && u.Host == parseAddress(p.baseURL).Host:
		u = parseAddress(p.baseURL)
	case p.prefix == "ollama" && d.address.variable == "":
		u.Path = ollamaPath.ReplaceAllString(u.Path, "") + "/v1"
	}
	d.address.text = u.String()
	if upstream.Check(d.address.text, d.wire()) != nil {
		return errors.New("the model's address is not the http:// or https:// base URL of an API that Andon supports")
	}
	// A provider's own address is written out, so that its key cannot follow a variable to another host.
	if isProviderAddress(d.address) || d.address.text != strings.TrimRight(given, "/") {
		d.address.variable = ""
	}
	return nil
}

// wire returns the setting wire for the deployment's upstream.
func (d *deployment) wire() string {
	if d.provider.wire != "" && !d.provider.owns(d.address) {
		return d.provider.wire
	}
	return cmp.Or(d.provider.publicWire, openai.Wire.Name())
}

// needsOwnAPI reports whether the deployment has only an API that no other imported provider offers.
func (d *deployment) needsOwnAPI() bool { return wires.ByName(d.wire()) == gemini.Wire }

// chooseKey decides from which variable the key comes. A provider's usual variable is used only at its own address.
func (c *conversion) chooseKey(d *deployment) {
	p, isOwn := d.provider, d.provider.owns(d.address)
	usual := c.firstVariable(p.keyVariables()...)
	switch {
	case placeholderKey.MatchString(d.key.text) && !isOwn && (d.key.variable == "" || isForeignKey(d.key.variable, d.address)):
		d.key = value{}
		return
	case d.key.isGiven():
	case isOwn:
		d.key = cmp.Or(usual, value{variable: p.keyVariables()[0]})
	case p.isCloud() && !strings.HasPrefix(d.address.text, "http://"), !p.isCloud() && usual.isGiven():
		d.key, d.needsNewKey = cmp.Or(usual, value{variable: p.keyVariables()[0]}), true
	default:
		c.note(differs, d.entry, "Andon sends this server no key, while LiteLLM sends "+p.keyVariables()[0]+
			" if that is set. If the server needs a key, add one to its upstream")
		return
	}
	d.needsNewKey = d.needsNewKey || d.key.variable == "" || isForeignKey(d.key.variable, d.address)
}

// readTimeout takes the timeout of the entry, or else the general one. One setting covers requests with and without
// streaming, so the longer timeout counts.
func (c *conversion) readTimeout(d *deployment) {
	router := c.root.Get("router_settings")
	for _, place := range []*yamlfile.Node{d.params, router.Get("default_litellm_params"), router, c.root.Get("litellm_settings")} {
		var longest float64
		for _, name := range []string{"timeout", "stream_timeout", "request_timeout"} {
			seconds, _ := c.readNumber(place.Get(name))
			longest = max(longest, seconds)
		}
		if d.timeout == 0 && longest > 0 {
			d.timeout = time.Duration(min(max(longest, 1), time.Hour.Seconds())) * time.Second
			c.note(differs, nil, "Timeouts became answer_within, which limits the wait for the start of a response, "+
				"with or without streaming, to at most an hour. After that time, the request goes to the model's fallback")
		}
	}
}

// readNumber returns a number that is not negative. It reports whether there is one.
func (c *conversion) readNumber(n *yamlfile.Node) (float64, bool) {
	v := c.resolve(n)
	number, err := strconv.ParseFloat(strings.ReplaceAll(v.text, "_", ""), 64)
	switch {
	case err == nil && number >= 0:
		return number, true
	case v.text != "":
		c.note(differs, n, "This setting is not converted, because it is not a number of zero or more")
	case v.variable != "":
		c.note(differs, n, "This setting is not converted, because the variable "+v.variable+" is not set")
	}
	return 0, false
}
