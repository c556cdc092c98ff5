package setup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/yamlfile"
)

// liteLLM is what is read of the configuration of LiteLLM's proxy. Everything else in the file is
// reported as not converted.
type liteLLM struct {
	Models []struct {
		Name   string `yaml:"model_name"`
		Params struct {
			Model    string `yaml:"model"`
			Provider string `yaml:"custom_llm_provider"`
			Base     string `yaml:"api_base"`
			Key      string `yaml:"api_key"`
			Version  string `yaml:"api_version"`
			Input    string `yaml:"input_cost_per_token"`
			Output   string `yaml:"output_cost_per_token"`
		} `yaml:"litellm_params"`
		Info struct {
			Input  string `yaml:"input_cost_per_token"`
			Output string `yaml:"output_cost_per_token"`
		} `yaml:"model_info"`
	} `yaml:"model_list"`
	Router struct {
		Fallbacks []map[string][]string `yaml:"fallbacks"`
		Aliases   map[string]string     `yaml:"model_group_alias"`
	} `yaml:"router_settings"`
	Library struct {
		Fallbacks []map[string][]string `yaml:"fallbacks"`
	} `yaml:"litellm_settings"`
	General struct {
		MasterKey string `yaml:"master_key"`
	} `yaml:"general_settings"`
}

// speaking lists LiteLLM's providers that have an address of their own, with their names in
// Providers. Callers of LiteLLM use OpenAI's API, so a provider with another one is used at its
// compatible address, if that differs.
var speaking = map[string]struct{ provider, base string }{
	"openai": {provider: "openai"}, "text-completion-openai": {provider: "openai"},
	"anthropic": {"anthropic", "https://api.anthropic.com/v1"},
	"gemini":    {"gemini", "https://generativelanguage.googleapis.com/v1beta/openai"},
	"mistral":   {provider: "mistral"}, "groq": {provider: "groq"}, "deepseek": {provider: "deepseek"}, "xai": {provider: "xai"},
	"openrouter": {provider: "openrouter"}, "together_ai": {provider: "together"}, "fireworks_ai": {provider: "fireworks"},
	"perplexity": {provider: "perplexity"}, "cerebras": {provider: "cerebras"},
}

// hosted lists LiteLLM's providers that are servers with OpenAI's API at an address in the file,
// with their usual address.
var hosted = map[string]string{"azure": "", "azure_ai": "", "azure_text": "", "hosted_vllm": "", "vllm": "", "litellm_proxy": "", "custom_openai": "", "openai_like": "", "llamafile": "",
	"lm_studio": "http://localhost:1234/v1", "ollama": "http://localhost:11434/v1", "ollama_chat": "http://localhost:11434/v1"}

var (
	ofOpenAI    = regexp.MustCompile(`^(gpt-|chatgpt-|o[0-9]|ft:|text-embedding-|text-moderation-|omni-|dall-e-|whisper-|tts-|sora-|codex-)`)
	ofAnthropic = regexp.MustCompile(`^claude-`)
	fromEnv     = regexp.MustCompile(`^os\.environ/([A-Za-z_][A-Za-z0-9_]*)$`)
	notInName   = regexp.MustCompile(`[^A-Z0-9]+`)
	ofResource  = regexp.MustCompile(`^(https?://([^/.:]+)[^/]*\.azure\.(?:com|us|cn))`)
)

// conversion is the state of FromLiteLLM.
type conversion struct {
	file   string
	reader yamlfile.Reader
	out    *File
	lost   []yamlfile.Fault  // what is not converted
	vars   []string          // variables that the new file needs
	keys   map[string]string // keys that the old file has in clear → the variables that replace them
}

// FromLiteLLM converts the configuration of LiteLLM's proxy. Notes of the new file say line by line
// what was not converted. variables are those that it needs.
func FromLiteLLM(file string, data []byte) (out *File, variables []string, err error) {
	c := &conversion{file: file, out: &File{}, keys: map[string]string{}}
	c.reader = yamlfile.Reader{Tag: "yaml", MaxWords: 1_000_000, Single: func(_, written string, into reflect.Value) error {
		if into.Kind() != reflect.String {
			return errors.New("a text is expected")
		}
		into.SetString(written)
		return nil
	}}
	var in liteLLM
	c.reader.Read(file, data, &in)
	for _, f := range c.reader.Faults {
		if f.Path == "" { // the file cannot be read at all
			return nil, nil, &f
		}
		if f.Unknown {
			f.Detail = "has no equivalent here"
		}
		f.Allowed, f.Near = nil, ""
		c.lost = append(c.lost, f)
	}
	if len(in.Models) == 0 {
		return nil, nil, fmt.Errorf("%s has no model_list: it is no configuration of LiteLLM's proxy", file)
	}
	c.models(&in)
	if len(c.out.Models) == 0 {
		return nil, nil, fmt.Errorf("no model of %s can be converted:\n%s", file, c.notes())
	}
	for _, alias := range slices.Sorted(maps.Keys(in.Router.Aliases)) {
		c.alias(alias, in.Router.Aliases[alias])
	}
	c.fallbacks("router_settings", in.Router.Fallbacks)
	c.fallbacks("litellm_settings", in.Library.Fallbacks)
	if in.General.MasterKey != "" {
		c.lose("general_settings.master_key", "callers get keys of their own: andon keys create --org acme")
	}
	c.out.Notes = append(c.out.Notes, "Converted from "+file+". Callers keep using OpenAI's API.")
	if len(c.lost) > 0 || c.reader.More > 0 {
		c.out.Notes = append(c.out.Notes, "Not converted:\n"+c.notes())
	}
	return c.out, c.vars, nil
}

// lose reports that the value at a path is not converted.
func (c *conversion) lose(path, detail string) {
	at := c.reader.Places[path].Position
	c.lost = append(c.lost, yamlfile.Fault{Position: at, Path: path, Detail: detail})
}

// notes lists what is not converted, by line.
func (c *conversion) notes() string {
	slices.SortStableFunc(c.lost, func(a, b yamlfile.Fault) int { return a.Line - b.Line })
	var lines []string
	for _, f := range c.lost {
		lines = append(lines, fmt.Sprintf("line %d: %s: %s", f.Line, f.Path, strings.ReplaceAll(f.Detail, "\n", " ")))
	}
	if c.reader.More > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", c.reader.More))
	}
	return strings.Join(lines, "\n")
}

func (c *conversion) models(in *liteLLM) {
	for i := range in.Models {
		m, at := &in.Models[i], fmt.Sprintf("model_list[%d]", i)
		p := &m.Params
		if m.Name == "" || p.Model == "" {
			c.lose(at, "has no model_name, or no model in litellm_params")
			continue
		}
		if strings.Contains(m.Name, "*") || strings.Contains(p.Model, "*") {
			c.lose(at, "stands for many models: name each one that callers use")
			continue
		}
		kind, name, found := strings.Cut(p.Model, "/")
		if p.Provider != "" {
			kind, name = p.Provider, strings.TrimPrefix(p.Model, p.Provider+"/")
		} else if !found {
			kind, name = withoutPrefix(p.Model, p.Base != ""), p.Model
		}
		up, why := c.upstream(at, kind, p.Base, p.Key)
		if why != "" {
			c.lose(at, m.Name+" is left out: "+why)
			continue
		}
		if p.Version != "" {
			c.lose(at+".litellm_params.api_version", "is not needed: the gateway uses Azure's API without versions")
		}
		one := settings.Model{Name: m.Name, Upstream: up}
		if name != m.Name {
			one.UpstreamModel = name
		}
		one.Price = price(cmp.Or(p.Input, m.Info.Input), cmp.Or(p.Output, m.Info.Output))
		c.add(one, at)
	}
}

// withoutPrefix returns the provider of a model that names none.
func withoutPrefix(model string, address bool) string {
	for kind, is := range map[string]bool{"openai": address || ofOpenAI.MatchString(model), "anthropic": !address && ofAnthropic.MatchString(model)} {
		if is {
			return kind
		}
	}
	return ""
}

// add adds a model. A further deployment of a name gets a name of its own. It is a derivative of the
// first, so that corrections of that reach it. A further name for a deployment becomes an alias or a derivative.
func (c *conversion) add(m settings.Model, at string) {
	first := c.model(m.Name)
	if name := m.Name; first != nil {
		for n := 2; c.model(m.Name) != nil; n++ {
			m.Name = name + "-" + strconv.Itoa(n)
		}
		m.UpstreamModel = cmp.Or(m.UpstreamModel, name)
		m.Base = cmp.Or(first.Base, first.Name)
		c.lose(at, fmt.Sprintf("calls are not spread over several deployments: %s has the first, and this one is %s", name, m.Name))
	} else if same := c.sameModel(&m); same != nil {
		if same.Upstream == m.Upstream && same.Base == "" && (m.Price == same.Price || m.Price == settings.Price{}) {
			same.Aliases = append(same.Aliases, m.Name)
			return
		}
		m.Base = cmp.Or(same.Base, same.Name) // It keeps its own key and price.
	}
	c.out.Models = append(c.out.Models, m)
}

// sameModel returns the converted model that asks the same server for the same model as m; nil if there is none.
func (c *conversion) sameModel(m *settings.Model) *settings.Model {
	g := settings.Gateway{Upstreams: c.out.Upstreams}
	return slicesx.FindPointer(c.out.Models, func(have *settings.Model) bool { return g.SameModel(have, m) })
}

// model returns the converted model that has this name or alias; nil if there is none.
func (c *conversion) model(name string) *settings.Model {
	return slicesx.FindPointer(c.out.Models, func(m *settings.Model) bool { return m.Name == name || slices.Contains(m.Aliases, name) })
}

// linkStandby makes corrections of a model apply to its standby too, unless the standby is linked already.
func (c *conversion) linkStandby(m, standby *settings.Model) {
	isBase := slices.ContainsFunc(c.out.Models, func(o settings.Model) bool { return o.Base == standby.Name })
	if standby != m && standby.Base == "" && !isBase {
		standby.Base = cmp.Or(m.Base, m.Name)
	}
}

// isStandby reports whether a fallback is the model itself, on whichever server.
func isStandby(m, fallback *settings.Model) bool {
	providersName := func(m *settings.Model) string { return strings.ToLower(path.Base(cmp.Or(m.UpstreamModel, m.Name))) }
	return providersName(m) == providersName(fallback)
}

// upstream returns the name of the upstream for a deployment, and adds it if it is new. why is set
// if there can be none.
func (c *conversion) upstream(at, kind, base, key string) (name, why string) {
	u := settings.Upstream{Name: kind, Wire: Providers[0].Wire, BaseURL: strings.TrimRight(c.value(base), "/")}
	variable := strings.Trim(notInName.ReplaceAllString(strings.ToUpper(kind), "_"), "_") + "_API_KEY"
	own, known := speaking[kind]
	usual, server := hosted[kind]
	switch {
	case known:
		i := slices.IndexFunc(Providers, func(p Provider) bool { return p.Name == own.provider })
		if u.BaseURL == "" {
			u.Name, u.BaseURL = own.provider, cmp.Or(own.base, Providers[i].BaseURL)
		}
		variable = Providers[i].Variables[0]
		if key == "" && base == "" {
			key = "os.environ/" + variable
		}
	case server && cmp.Or(u.BaseURL, usual) != "":
		u.BaseURL = cmp.Or(u.BaseURL, usual)
		if m := ofResource.FindStringSubmatch(u.BaseURL); m != nil { // without the path of a deployment
			u.Name, u.BaseURL = m[2], m[1]
		}
		if key == "" && usual == "" && strings.HasPrefix(kind, "azure") {
			key = "os.environ/" + variable
		}
	case server:
		return "", "it has no api_base"
	case kind == "":
		return "", "its provider is not named: write model: PROVIDER/MODEL"
	default:
		return "", "there is no upstream for " + kind + ", which does not have OpenAI's API at a fixed address"
	}
	if err := upstream.Check(u.BaseURL, u.Wire); err != nil && !strings.Contains(u.BaseURL, "${") {
		return "", "api_base " + err.Error()
	}
	if key != "" && !fromEnv.MatchString(key) { // the new file holds no secrets
		if c.keys[key] == "" {
			name := variable
			for n := 2; slices.Contains(c.vars, name); n++ {
				name = variable + "_" + strconv.Itoa(n)
			}
			c.keys[key] = name
			c.lose(at+".litellm_params.api_key", "is not copied: put the key into the variable "+name)
		}
		key = "os.environ/" + c.keys[key]
	}
	u.Key = c.value(key)
	for _, have := range c.out.Upstreams {
		if have.BaseURL == u.BaseURL && have.Key == u.Key {
			return have.Name, ""
		}
	}
	wanted := u.Name
	for n := 2; c.out.has(u.Name); n++ {
		u.Name = wanted + "-" + strconv.Itoa(n)
	}
	c.out.Upstreams = append(c.out.Upstreams, u)
	return u.Name, ""
}

// value returns a value with LiteLLM's form of a variable replaced.
func (c *conversion) value(text string) string {
	m := fromEnv.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	c.vars = slicesx.AppendUnique(c.vars, m[1])
	return "${" + m[1] + "}"
}

// price converts US dollars for a token. It is none if one of the two is missing.
func price(in, out string) settings.Price {
	million := func(text string) settings.Amount {
		r, ok := new(big.Rat).SetString(text)
		if !ok {
			return ""
		}
		text = r.Mul(r, big.NewRat(1_000_000, 1)).FloatString(6)
		return settings.Amount(strings.TrimSuffix(strings.TrimRight(text, "0"), "."))
	}
	if p := (settings.Price{InputPerM: million(in), OutputPerM: million(out)}); p.InputPerM != "" && p.OutputPerM != "" {
		return p
	}
	return settings.Price{}
}

func (c *conversion) alias(name, of string) {
	at := "router_settings.model_group_alias." + name
	switch m := c.model(of); {
	case m == nil:
		c.lose(at, "there is no model "+of)
	case c.model(name) != nil:
		c.lose(at, "is the name of a model already")
	default:
		m.Aliases = append(m.Aliases, name)
	}
}

// fallbacks sets the first fallback of each model. Here it answers while the model is stopped, or
// late.
func (c *conversion) fallbacks(section string, list []map[string][]string) {
	for i, one := range list {
		for _, name := range slices.Sorted(maps.Keys(one)) {
			at, m := fmt.Sprintf("%s.fallbacks[%d].%s", section, i, name), c.model(name)
			if m == nil {
				c.lose(at, "there is no model "+name)
				continue
			}
			for _, to := range one[name] {
				switch {
				case m.Fallback != "":
					c.lose(at, "a model has one fallback: "+to+" is left out")
				case c.model(to) == nil:
					c.lose(at, "there is no model "+to)
				case isStandby(m, c.model(to)):
					c.lose(at, to+" is left out, because it is the same model as "+name+" and would answer while "+name+" is stopped")
					c.linkStandby(m, c.model(to))
				case c.leads(to, m.Name):
					c.lose(at, "the fallbacks would form a circle: "+to+" is left out")
				default:
					m.Fallback = c.model(to).Name
				}
			}
		}
	}
}

// leads reports whether the fallbacks of a model lead to another one.
func (c *conversion) leads(from, to string) bool {
	for m := c.model(from); m != nil; m = c.model(m.Fallback) {
		if m.Name == to {
			return true
		}
	}
	return false
}
