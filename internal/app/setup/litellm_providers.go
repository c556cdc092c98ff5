package setup

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"andon/internal/wire"
)

// liteLLMProvider is a provider of LiteLLM that Andon can forward requests to. The facts are those of LiteLLM 1.115.
type liteLLMProvider struct {
	prefix      string         // before the slash in a model
	baseURL     string         // its public address with OpenAI's API, if it has one
	localURL    string         // the usual address of a self-hosted server
	otherHosts  []string       // that also belong to the provider
	keyVars     []string       // besides PREFIX_API_KEY
	addressVars []string       // besides PREFIX_API_BASE
	wire        string         // what LiteLLM speaks to another address than the public one, if not OpenAI's API
	publicWire  string         // the wire of baseURL, if that has more than OpenAI's API
	models      *regexp.Regexp // the names of its public models, if they belong to a few families
	server      string         // the kind of self-hosted server, if the prefix tells it
	isDefault   bool           // it gets the models without a prefix, and the api_base of litellm_settings
	isGuessed   bool           // a name that matches models needs no prefix
}

var liteLLMProviders = []liteLLMProvider{
	{prefix: "openai", baseURL: "https://api.openai.com", addressVars: []string{"OPENAI_BASE_URL"}, isDefault: true,
		models: regexp.MustCompile(`^(gpt-([0-9]|image|audio|realtime|rosalind)|chatgpt-|chat-latest|o[0-9]+(-|$)|ft:|` +
			`text-(embedding-(3|ada)|moderation)|omni-|dall-e|whisper-1|tts-1|sora-|codex-|computer-use|(davinci|babbage)-002)`)},
	{prefix: "anthropic", baseURL: "https://api.anthropic.com/v1", addressVars: []string{"ANTHROPIC_BASE_URL"},
		keyVars: []string{"ANTHROPIC_AUTH_TOKEN"}, wire: "anthropic", publicWire: "all",
		models: regexp.MustCompile(`^claude-`), isGuessed: true},
	{prefix: "gemini", baseURL: "https://generativelanguage.googleapis.com/v1beta/openai",
		keyVars: []string{"GOOGLE_API_KEY"}, otherHosts: []string{"aiplatform.googleapis.com"}, wire: "gemini"},
	{prefix: "azure", keyVars: []string{"AZURE_OPENAI_API_KEY"}, otherHosts: azureHosts},
	{prefix: "azure_ai", otherHosts: azureHosts},
	{prefix: "cerebras", baseURL: "https://api.cerebras.ai/v1"},
	{prefix: "codestral", baseURL: "https://codestral.mistral.ai/v1", models: mistralModels},
	{prefix: "dashscope", baseURL: "https://dashscope.aliyuncs.com/compatible-mode/v1",
		otherHosts: []string{"dashscope-intl.aliyuncs.com"}},
	{prefix: "deepinfra", baseURL: "https://api.deepinfra.com/v1/openai"},
	{prefix: "deepseek", baseURL: "https://api.deepseek.com/v1", models: regexp.MustCompile(`^deepseek-`)},
	{prefix: "featherless_ai", baseURL: "https://api.featherless.ai/v1"},
	{prefix: "fireworks_ai", baseURL: "https://api.fireworks.ai/inference/v1",
		keyVars: []string{"FIREWORKS_API_KEY", "FIREWORKSAI_API_KEY", "FIREWORKS_AI_TOKEN"}, addressVars: []string{"FIREWORKS_API_BASE"}},
	{prefix: "friendliai", baseURL: "https://api.friendli.ai/serverless/v1",
		keyVars: []string{"FRIENDLI_TOKEN"}, addressVars: []string{"FRIENDLI_API_BASE"}},
	{prefix: "groq", baseURL: "https://api.groq.com/openai/v1"},
	{prefix: "lambda_ai", baseURL: "https://api.lambda.ai/v1", keyVars: []string{"LAMBDA_API_KEY"}, addressVars: []string{"LAMBDA_API_BASE"}},
	{prefix: "minimax", baseURL: "https://api.minimax.io/v1", otherHosts: []string{"api.minimaxi.com"}},
	{prefix: "mistral", baseURL: "https://api.mistral.ai/v1", otherHosts: []string{"codestral.mistral.ai"},
		addressVars: []string{"MISTRAL_AZURE_API_BASE"}, models: mistralModels},
	{prefix: "moonshot", baseURL: "https://api.moonshot.ai/v1", otherHosts: []string{"api.moonshot.cn"},
		models: regexp.MustCompile(`^(kimi|moonshot)-`)},
	{prefix: "nebius", baseURL: "https://api.studio.nebius.ai/v1"},
	{prefix: "novita", baseURL: "https://api.novita.ai/v3/openai"},
	{prefix: "nvidia_nim", baseURL: "https://integrate.api.nvidia.com/v1"},
	{prefix: "openrouter", baseURL: "https://openrouter.ai/api/v1", keyVars: []string{"OR_API_KEY"}},
	{prefix: "perplexity", baseURL: "https://api.perplexity.ai", keyVars: []string{"PERPLEXITYAI_API_KEY"}},
	{prefix: "sambanova", baseURL: "https://api.sambanova.ai/v1"},
	{prefix: "together_ai", baseURL: "https://api.together.ai/v1", otherHosts: []string{"api.together.xyz"},
		keyVars: []string{"TOGETHER_API_KEY", "TOGETHERAI_API_KEY"}},
	{prefix: "vercel_ai_gateway", baseURL: "https://ai-gateway.vercel.sh/v1"},
	{prefix: "volcengine", baseURL: "https://ark.cn-beijing.volces.com/api/v3"},
	{prefix: "wandb", baseURL: "https://api.inference.wandb.ai/v1"},
	{prefix: "xai", baseURL: "https://api.x.ai/v1", models: regexp.MustCompile(`^grok-`)},
	{prefix: "zai", baseURL: "https://api.z.ai/api/paas/v4"},
	{prefix: "lm_studio", localURL: "http://localhost:1234/v1"},
	{prefix: "ollama", localURL: "http://localhost:11434/v1", server: wire.Ollama},
	{prefix: "hosted_vllm", server: wire.VLLM},
	{prefix: "vllm", server: wire.VLLM},
}

var mistralModels = regexp.MustCompile(`^(ft:|open-|labs-|[a-z]+tral|deepseek|glm|zai)`)

var azureHosts = []string{"openai.azure.com", "openai.azure.us", "openai.azure.cn", "cognitiveservices.azure.com",
	"cognitiveservices.azure.us", "api.cognitive.microsoft.com", "ai.azure.com"}

// providersWithoutAddress speak OpenAI's API too, but are converted only if the configuration gives their address.
var providersWithoutAddress = strings.Fields(`llamafile litellm_proxy openai_like docker_model_runner
	lemonade xinference huggingface databricks github anyscale baseten ai21 ai21_chat tencent empower galadriel meta meta_llama
	nscale qwencloud modelscope v0 morph inception hyperbolic aiml cometapi clarifai ovhcloud heroku publicai helicone
	veniceai xiaomi_mimo scaleway synthetic apertis nano-gpt poe chutes llamagate gmi sarvam aihubmix crusoe parasail reka
	zerogpu abliteration assemblyai aiand darkbloom neosantara tensormesh libertai resetdata empiriolabs cognition coralbricks
	cortecs pinstripes scx-ai prism hostinger_router sail openinfer inferenceapis refuseless kyma streamlake huawei_maas wally
	lyceum vispark charity_engine perplexity_orchestrator clf_ai_gateway qwen_ai_platform opencode_go edenai`)

// providerSynonyms are further prefixes of the providers above.
var providerSynonyms = map[string]string{"ollama_chat": "ollama", "azure_text": "azure",
	"text-completion-openai": "openai", "custom_openai": "openai", "aiohttp_openai": "openai"}

// cloudNames has the prefixes of the clouds that Andon serves, but whose entries the import cannot convert.
var cloudNames = map[string]string{"bedrock": "Amazon Bedrock", "bedrock_converse": "Amazon Bedrock",
	"bedrock_mantle": "Amazon Bedrock", "vertex_ai": "Vertex AI", "vertex_ai_beta": "Vertex AI"}

// findProvider returns the provider that a prefix stands for, or nil.
func findProvider(prefix string) *liteLLMProvider {
	for i, p := range liteLLMProviders {
		if p.prefix == prefix || p.prefix == providerSynonyms[prefix] {
			return &liteLLMProviders[i]
		}
	}
	if slices.Contains(providersWithoutAddress, prefix) {
		return &liteLLMProvider{prefix: prefix}
	}
	return nil
}

// guessPrefix returns the provider of a model that names none. A name such as mistral-7b does not tell it, because
// anyone can serve open weights.
func guessPrefix(model string) (prefix string) {
	for _, p := range liteLLMProviders {
		if p.isDefault || p.isGuessed && p.models.MatchString(model) {
			prefix = p.prefix
		}
	}
	return prefix
}

func (p *liteLLMProvider) keyVariables() []string {
	return append([]string{variableName(p.prefix + "_API_KEY")}, p.keyVars...)
}

func (p *liteLLMProvider) addressVariables() []string {
	return append(slices.Clone(p.addressVars), variableName(p.prefix+"_API_BASE"))
}

func (p *liteLLMProvider) isAzure() bool { return strings.HasPrefix(p.prefix, "azure") }

// isCloud reports whether the provider has hosts of its own, and so a key that no other host may see.
func (p *liteLLMProvider) isCloud() bool { return p.baseURL != "" || p.isAzure() }

// owns reports whether an address is the provider's own.
func (p *liteLLMProvider) owns(address value) bool {
	if address.text == "" { // Only Azure's customers need a variable for the provider's own address.
		return p.isAzure() && strings.HasPrefix(address.variable, "AZURE_")
	}
	host := "." + parseAddress(address.text).Hostname()
	isUnder := func(own string) bool { return own != "" && strings.HasSuffix(strings.ToLower(host), "."+own) }
	return strings.HasPrefix(address.text, "https://") &&
		(isUnder(parseAddress(p.baseURL).Hostname()) || slices.ContainsFunc(p.otherHosts, isUnder))
}

// isProviderAddress reports whether an address belongs to one of the known providers.
func isProviderAddress(address value) bool {
	return slices.ContainsFunc(liteLLMProviders, func(p liteLLMProvider) bool { return p.owns(address) })
}

// isForeignKey reports whether a variable is the usual one of a provider that does not own the address.
func isForeignKey(variable string, address value) bool {
	return slices.ContainsFunc(liteLLMProviders, func(p liteLLMProvider) bool {
		return p.isCloud() && slices.Contains(p.keyVariables(), variable) && !p.owns(address)
	})
}

// parseAddress returns an empty URL for a text that is none.
func parseAddress(text string) *url.URL {
	if u, err := url.Parse(text); err == nil {
		return u
	}
	return &url.URL{}
}

var notInVariableName = regexp.MustCompile(`[^A-Z0-9]+`)

func variableName(text string) string {
	return notInVariableName.ReplaceAllString(strings.ToUpper(text), "_")
}
