package wires

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"andon/internal/wire"
)

var (
	sdkStruct  = regexp.MustCompile(`(?ms)^type (\w+) struct \{$(.*?)^\}`)
	sdkMember  = regexp.MustCompile("(?m)^\\t\\w+ .*`.*json:\"(\\w+)")
	sdkVariant = regexp.MustCompile(`(?m)^\tOf\w+ +\*(\w+)`)
)

// sdkTypes holds the source of the structs of an SDK's package, by name. Reading the source takes
// a moment; compiling the SDKs takes minutes.
type sdkTypes map[string]string

func readTypes(t *testing.T, module string, patterns ...string) sdkTypes {
	t.Helper()
	types, dir := sdkTypes{}, moduleDir(t, module)
	for _, pattern := range patterns {
		files, _ := filepath.Glob(filepath.Join(dir, pattern))
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range sdkStruct.FindAllStringSubmatch(string(data), -1) {
				types[m[1]] = m[2]
			}
		}
	}
	return types
}

// members returns the JSON names in a struct; for a union, those in all of its variants.
func (s sdkTypes) members(name string) (all []string) {
	for _, m := range sdkMember.FindAllStringSubmatch(s[name], -1) {
		all = append(all, m[1])
	}
	for _, m := range sdkVariant.FindAllStringSubmatch(s[name], -1) {
		all = append(all, s.members(m[1])...)
	}
	return all
}

// A member that no reader knows passes whatever is disabled or clamped. So each member that the
// providers' SDKs can send is either read, or listed here as reviewed: it switches no feature on,
// unless a member or type beside it does too, and sets no value that a clamp bounds. Types of tools
// and parts need no list, since an unknown one is taken to have every feature.
//
// A reader knows a member if it refuses its name in capitals.
func TestEveryMemberOfTheSDKsIsReadOrReviewed(t *testing.T) {
	const chat, responses, messages = "/v1/chat/completions", "/v1/responses", "/v1/messages"
	const gen, interact = "/v1beta/models/m:generateContent", "/v1beta/interactions"
	openai := readTypes(t, "github.com/openai/openai-go/v4", "chatcompletion.go", "completion.go", "image.go", "betaresponse.go", "responses/response.go", "shared/shared.go")
	anthropic := readTypes(t, "github.com/anthropics/anthropic-sdk-go/v2", "message.go", "betamessage.go")
	gemini := readTypes(t, "google.golang.org/genai", "types.go")
	interactions := readTypes(t, "google.golang.org/genai", "interactions/models/interactions/*.go")
	for _, c := range []struct {
		sdk                            sdkTypes
		types, target, place, reviewed string
	}{
		{openai, "ChatCompletionNewParams", chat, `%s`,
			"frequency_penalty logit_bias moderation prediction presence_penalty prompt_cache_key prompt_cache_options prompt_cache_retention seed " +
				"service_tier stop top_p verbosity"},
		{openai, "ChatCompletionMessageParamUnion", chat, `"messages":[{%s}]`, "function_call name refusal tool_call_id tool_calls"},
		{openai, "CompletionNewParams", "/v1/completions", `%s`,
			"echo frequency_penalty logit_bias presence_penalty seed stop suffix top_p"},
		{openai, "ResponseNewParams BetaResponseNewParams", responses, `%s`,
			"access_programs background_options context_management image max_tool_calls moderation prompt_cache_key prompt_cache_options " +
				"prompt_cache_retention service_tier storage_routing stream_options top_p truncation"},
		{openai, "ReasoningParam BetaResponseNewParamsReasoning", responses, `"reasoning":{%s}`, "context generate_summary summary"},
		{openai, "ResponseTextConfigParam BetaResponseTextConfigParam", responses, `"text":{%s}`, "verbosity"},
		{openai, "ResponseInputItemUnionParam BetaResponseInputItemUnionParam", responses, `"input":[{%s}]`,
			"acknowledged_safety_checks action actions agent approval_request_id approve arguments async author background call_id caller code " +
				"container_id current_time deadline encrypted_content environment error execution fingerprint input max_output_length name namespace " +
				"operation output_format outputs pending_safety_checks phase quality queries reason recipient result results revised_prompt size status summary svg_usage"},
		{openai, "ToolUnionParam BetaToolUnionParam", responses, `"tools":[{%s}]`,
			"action allowed_tools async authorization background connector_id description display_height display_width external_web_access " +
				"filters format frame_count frame_duration_ms headers input_fidelity max_num_results moderation output_compression output_format " +
				"output_schema parameters partial_images quality ranking_options require_approval search_content_types search_context_size server_description " +
				"server_url size strict tunnel_id user_location vector_store_ids"},
		{openai, "ContainerAutoParam ToolCodeInterpreterContainerCodeInterpreterContainerAutoParam", responses, `"tools":[{"container":{%s}}]`, "memory_limit network_policy skills type"},
		{openai, "ImageGenerateParams ImageEditParams", "/v1/images/generations", `%s`,
			"background encrypted_edit_state frame_count frame_duration_ms image input_fidelity markup mask moderation output_compression output_format " +
				"partial_images prompt quality response_format size style"},
		{anthropic, "MessageNewParams BetaMessageNewParams", messages, `%s`,
			"billing_policy cache_control compaction diagnostics fallback_credit_token inference_geo resumption server_timeout_minutes service_tier " +
				"speed stop_sequences top_k"},
		{anthropic, "MessageParam BetaMessageParam", messages, `"messages":[{%s}]`, "clear_at"},
		{anthropic, "ContentBlockParamUnion BetaContentBlockParamUnion", messages, `"messages":[{"content":[{%s}]}]`,
			"cache_control caller citations context data encrypted_content file_id from id input is_error name server_name signature status text thinking " +
				"title to tool_use_id tools toolset_name transformations trigger"},
		{anthropic, "ToolUnionParam BetaToolUnionParam", messages, `"tools":[{%s}]`,
			"allowed_domains blocked_domains cache_control caching citations configs default_config description display_height_px display_number " +
				"display_width_px eager_input_streaming enable_zoom input_examples input_schema max_characters max_content_tokens max_uses max_wait_seconds " +
				"response_inclusion strict tools url_sources use_cache user_location"},
		{anthropic, "OutputConfigParam BetaOutputConfigParam", messages, `"output_config":{%s}`, "task_budget"},
		{anthropic, "ThinkingConfigParamUnion BetaThinkingConfigParamUnion", messages, `"thinking":{%s}`, "block_binding display"},
		{anthropic, "BetaFallbackParam", messages, `"fallbacks":[{%s}]`, "speed"},
		// The SDK sends some members of GenerateContentConfig in the body itself, and the others in generationConfig.
		{gemini, "GenerateContentConfig GenerationConfig", gen, `%[1]s,"generationConfig":{%[1]s}`,
			"audioTimestamp audioTranscriptionConfig automaticContinuation cacheControl continuationToken enableAffectiveDialog enableEnhancedCivicAnswers " +
				"frequencyPenalty generationOutputConfig httpOptions mediaResolution modelArmorConfig modelSelectionConfig presencePenalty safetySettings " +
				"seed serviceTier stopSequences topK topP translationConfig"},
		{gemini, "ThinkingConfig", gen, `"generationConfig":{"thinkingConfig":{%s}}`, "includeThoughts"},
		{gemini, "TextResponseFormat", gen, `"generationConfig":{"responseFormat":{"text":{%s}}}`, ""},
		{gemini, "ToolConfig", gen, `"toolConfig":{%s}`, "includeServerSideToolInvocations retrievalConfig"},
		{gemini, "Part", gen, `"contents":[{"parts":[{%s}]}]`,
			"audioMetadata audioTranscription documentMetadata imageMetadata mediaProcessing mediaResolution partMetadata speechMetadata " +
				"spreadsheetMetadata text thought thoughtSignature videoMetadata"},
		{interactions, "CreateModelInteraction CreateAgentInteraction", interact, `%s`,
			"cache_control continuation_token safety_settings service_tier webhook_config"},
		{interactions, "GenerationConfig", interact, `"generation_config":{%s}`, "seed stop_sequences stream_function_call_arguments top_p transcription_config"},
	} {
		w, rt := known(c.target)
		refuses := func(name string) bool {
			return w.Read(rt, fmt.Appendf(nil, `{"model":"m",`+c.place+`}`, `"`+strings.ToUpper(name)+`":null`), new(wire.Envelope)) != nil
		}
		if refuses("unheard_of") {
			t.Fatalf("%s: any member is refused in %s", c.target, c.place)
		}
		var unread []string
		for typ := range strings.FieldsSeq(c.types) {
			members := c.sdk.members(typ)
			if len(members) == 0 {
				t.Errorf("the SDK has no type %s with members", typ)
			}
			unread = append(unread, slices.DeleteFunc(members, refuses)...)
		}
		slices.Sort(unread)
		unread = slices.DeleteFunc(slices.Compact(unread), func(name string) bool { return slices.Contains(strings.Fields(c.reviewed), name) })
		if len(unread) > 0 {
			t.Errorf("%s: no reader knows %v; read each, or list it as reviewed if it switches nothing on", c.types, unread)
		}
	}
}
