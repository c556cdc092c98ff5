package wire

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"andon/correction"
)

// extensionKind says which standard field an extension field counts as.
type extensionKind uint8

const (
	harmless        extensionKind = iota + 1 // no correction depends on it
	outputLimit                              // the most output tokens, like max_tokens
	outputMinimum                            // the fewest output tokens, which must not exceed the limit
	choiceCount                              // the number of responses, like n
	temperature                              // like temperature
	randomness                               // adds randomness to any temperature, unless it is 0
	samplerList                              // a list of samplers, which can leave the temperature out
	reasoningBudget                          // the most reasoning tokens
	reasoningSwitch                          // asks for reasoning without a number, like reasoning_effort
	featureSwitch                            // uses a feature, unless it is null, false, 0 or ""
	logprobCount                             // uses log probabilities, even if it is 0
	responseFormat                           // like response_format
	serviceTier                              // chooses a service tier, which has its own price
	inferenceRegion                          // chooses where the model runs, which can cost more
	cacheOptions                             // chooses how long the prompt is cached, which can cost more
	fieldGroup                               // an object with further extension fields
)

// extension describes a request field that the reader of a route does not read itself.
type extension struct {
	kind     extensionKind
	features correction.Features // of a featureSwitch
	step     int                 // its position in geminiBudgetPath, counted from 1; 0 if it is not in that path
}

// extensions has the fields that llama.cpp, vLLM, SGLang, Ollama, Gemini's compatible API and the models on Bedrock
// accept in addition to the standard ones.
// It also has standard fields, because these servers accept the fields of one route on the others, and
// because gateways such as LiteLLM move the content of extra_body to the top level.
var extensions = indexExtensions(map[extension]string{
	{kind: outputLimit}:     "n_predict max_new_tokens num_predict max_tokens max_completion_tokens max_output_tokens max_gen_len maxtokens maxtokencount",
	{kind: outputMinimum}:   "min_tokens min_new_tokens",
	{kind: choiceCount}:     "n_cmpl best_of n",
	{kind: temperature}:     "temperature",
	{kind: randomness}:      "dynatemp_range xtc_probability",
	{kind: samplerList}:     "samplers",
	{kind: reasoningBudget}: "reasoning_budget_tokens thinking_budget_tokens thinking_token_budget",
	{kind: reasoningSwitch}: "think thinking enable_thinking reasoning reasoning_effort thinking_level thinkinglevel reasoning_config reasoningconfig",
	{kind: logprobCount}:    "prompt_logprobs logprobs",
	{kind: serviceTier}:     "service_tier servicetier speed",
	{kind: inferenceRegion}: "inference_geo",
	{kind: cacheOptions}:    "prompt_cache_options",
	{kind: responseFormat}:  "response_format",
	{kind: fieldGroup}:      "options chat_template_kwargs custom_params sampling_params inferenceconfig textgenerationconfig",

	{kind: featureSwitch, features: correction.StructuredOutput}: `grammar json_schema format regex ebnf structured_outputs
		structural_tag guided_json guided_regex guided_choice guided_grammar`,
	{kind: featureSwitch, features: correction.Logprobs}:                           "n_probs top_logprobs logprob_token_ids return_logprob",
	{kind: featureSwitch, features: correction.SystemPrompt}:                       "chat_template",
	{kind: featureSwitch, features: correction.Tools | UnknownTool}:                "tools",
	{kind: featureSwitch, features: correction.Tools | correction.FileSearch}:      "data_sources",
	{kind: featureSwitch, features: correction.StoredConversations | StoredPrompt}: "cached_content cachedcontent",

	{kind: fieldGroup, step: 1}:      "extra_body",
	{kind: fieldGroup, step: 2}:      "google",
	{kind: fieldGroup, step: 3}:      "thinking_config thinkingconfig",
	{kind: reasoningBudget, step: 4}: "thinking_budget thinkingbudget",

	{kind: harmless}: `access_programs cache_control compaction context_management diagnostics echo fallback_credit_token
		frequency_penalty logit_bias max_tool_calls moderation prediction presence_penalty prompt_cache_key
		prompt_cache_retention seed stop stop_sequences stream_options suffix top_k
		top_p truncation verbosity

		add_generation_prompt add_special_tokens cache_prompt cache_salt continue_final_message dynatemp_exponent
		guided_decoding_backend guided_whitespace_pattern ignore_eos include_reasoning include_stop_str_in_output
		include_thoughts includethoughts keep_alive length_penalty min_p n_keep no_stop_trim num_ctx priority
		reasoning_format repeat_last_n repeat_penalty repetition_penalty request_id return_progress separate_reasoning
		skip_special_tokens stop_token_ids stream_reasoning timings_per_token typical_p xtc_threshold

		amazon-bedrock-guardrailconfig anthropic_beta anthropic_version stopsequences topk topp`,
})

func indexExtensions(rows map[extension]string) map[string]extension {
	byName := map[string]extension{}
	for field, names := range rows {
		for name := range strings.FieldsSeq(names) {
			byName[name] = field
		}
	}
	return byName
}

// maxFieldName is longer than any name in the table, in bytes.
const maxFieldName = 64

// findExtension returns the field with this name, or the zero value. It ignores case, as servers written in Go do.
func findExtension(name []byte) extension {
	if field, ok := extensions[string(name)]; ok {
		return field
	}
	var room [maxFieldName]byte
	folded := room[:0]
	for _, r := range string(name[:min(len(name), len(room))]) {
		if r = unicode.ToLower(unicode.ToUpper(r)); r >= utf8.RuneSelf {
			return extension{}
		}
		folded = append(folded, byte(r))
	}
	return extensions[string(folded)]
}
