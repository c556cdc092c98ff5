package bedrock

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// A model of each vendor whose bodies Andon reads, and of one whose bodies it does not read.
const (
	claude = "eu.anthropic.claude-x-20260101-v1:0"
	gpt    = "openai.gpt-oss-20b-1:0"
	llama  = "us.meta.llama-x-v1:0"
)

const arnPrefix = "arn:aws:bedrock:eu-central-1:123456789012:"

func findRoute(t testing.TB, model, action string) wire.Route {
	t.Helper()
	rt, ok := Wire.Match("POST", root+model+"/"+action, "", nil)
	if !ok {
		t.Fatalf("%s of %s has no route", action, model)
	}
	return rt
}

func TestMatch_Routes(t *testing.T) {
	t.Parallel()
	for action, want := range map[string]wire.Route{
		"converse":                    {API: Converse, Op: wire.OpGenerate},
		"converse-stream":             {API: Converse, Op: wire.OpGenerate, Stream: true},
		"invoke":                      {API: Invoke, Op: wire.OpGenerate},
		"invoke-with-response-stream": {API: Invoke, Op: wire.OpGenerate, Stream: true},
		"count-tokens":                {API: CountTokens, Op: wire.OpCountTokens},
	} {
		if got := findRoute(t, claude, action); got.API != want.API || got.Op != want.Op || got.Stream != want.Stream || !got.Frames {
			t.Errorf("%s: got %+v", action, got)
		}
	}
}

func TestMatch_DecodesTheIDOnce(t *testing.T) {
	t.Parallel()
	const profile = arnPrefix + "inference-profile/" + claude
	for escaped, want := range map[string]string{
		claude:                                 claude,
		strings.ReplaceAll(claude, ":", "%3A"): claude,
		profile:                                profile,
		strings.NewReplacer(":", "%3a", "/", "%2F").Replace(profile): profile,
	} {
		rt := findRoute(t, escaped, "converse")
		if rt.Model != want || rt.Vendor != wire.VendorAnthropic {
			t.Errorf("%s: got %+v", escaped, rt)
		}
		if got := rt.Path(root+escaped+"/converse", "a/b:0"); got != "/model/a%2Fb%3A0/converse" {
			t.Errorf("%s: the path for another model is %s", escaped, got)
		}
	}
}

func TestMatch_RefusesOtherRequests(t *testing.T) {
	t.Parallel()
	for request, reason := range map[string]string{
		"GET /model/m/converse":                                               "",
		"POST /model/m/converse?model=other":                                  "",
		"POST /model/m/converse/":                                             "",
		"POST /model/converse":                                                "",
		"POST /model//converse":                                               "",
		"POST /model/m%253A0/converse":                                        "",
		"POST /model/m/../other/converse":                                     "",
		"POST /model/m%2F..%2Fother/invoke":                                   "",
		"POST /model/m/invoke-with-bidirectional-stream":                      "bidirectional",
		"POST /model/" + arnPrefix + "prompt%2FABC/converse":                  "stored prompt",
		"POST /model/" + arnPrefix + "prompt-router/abc/converse":             "prompt router",
		"POST /model/" + arnPrefix + "default-prompt-router%2Fa.b%3A1/invoke": "prompt router",
		"POST /async-invoke":                                                  "job",
		"POST /model-invocation-job":                                          "job",
		"POST /agents/a/agentAliases/b/sessions/c/text":                       "agent",
		"POST /guardrail/g/version/1/apply":                                   "directly",
	} {
		method, target, _ := strings.Cut(request, " ")
		path, query, _ := strings.Cut(target, "?")
		_, ok := Wire.Match(method, path, query, nil)
		if why := WhyUnserved(path); ok || !strings.Contains(why, reason) || (why == "") != (reason == "") {
			t.Errorf("%s: matched %t, with the reason %q", request, ok, why)
		}
	}
}

func TestSetVendor(t *testing.T) {
	t.Parallel()
	const opaque = arnPrefix + "application-inference-profile/abc123"
	for _, tc := range []struct {
		names    []string
		vendor   wire.Vendor
		op       wire.Op
		features correction.Features
	}{
		{[]string{claude}, wire.VendorAnthropic, wire.OpGenerate, 0},
		{[]string{gpt}, wire.VendorOpenAI, wire.OpGenerate, 0},
		{[]string{opaque, "claude-x"}, wire.VendorAnthropic, wire.OpGenerate, 0},
		{[]string{llama, "claude-x"}, wire.VendorUnknown, wire.OpGenerate, 0},
		{[]string{"amazon.titan-embed-text-v2:0"}, wire.VendorUnknown, wire.OpEmbed, correction.Embeddings},
		{[]string{opaque, ""}, wire.VendorUnknown, wire.OpGenerate, correction.Embeddings},
	} {
		rt := findRoute(t, "claude-embed", "invoke") // What the caller calls the model must not matter.
		if SetVendor(&rt, tc.names...); rt.Vendor != tc.vendor || rt.Op != tc.op || rt.Features != tc.features || IsUnreadable(rt) != (tc.vendor == wire.VendorUnknown) {
			t.Errorf("%s: got %+v", tc.names, rt)
		}
	}
}

// The model that corrections are decided for has to be the one in the path that goes out.
func FuzzMatch(f *testing.F) {
	f.Add(root + claude + "/converse")
	f.Add(root + arnPrefix + "inference-profile%2F" + claude + "/invoke")
	f.Add(root + arnPrefix + "prompt/a/count-tokens")
	f.Fuzz(func(t *testing.T, path string) {
		rt, ok := Wire.Match("POST", path, "", nil)
		if WhyUnserved(path); !ok {
			return
		}
		again, ok := Wire.Match("POST", rt.Path(path, rt.Model), "", nil)
		if again.ModelPath = rt.ModelPath; !ok || again != rt {
			t.Fatalf("got %+v, and after escaping the model %+v", rt, again)
		}
	})
}
