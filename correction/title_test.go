package correction

import (
	"encoding/json/v2"
	"strings"
	"testing"
)

func TestTitle_StatesTheEffect(t *testing.T) {
	const block, large = `"kind":"access","params":{"mode":"block"},`, `,"scope":{"models":["sim-large"]}`
	for _, tc := range []struct{ fields, want string }{
		{block + `"scope":{"lists":["related"],"orgs":["initech"]}`, "3 users of initech blocked"},
		{block + `"scope":{"lists":["related"],"users":["u-1"]}`, "User u-1 on list related blocked"},
		{block + `"scope":{"orgs":["acme"],"tiers":["free"]}`, "Callers of acme with tier free blocked"},
		{block + `"scope":{"orgs":["acme"]},"mode":"shadow"`, "Shadow mode: would block organization acme"},
		{block + `"scope":{"all":true},"except":{"orgs":["acme"]},"share":0.07`, "All callers blocked, except org acme, for 7% of callers"},
		{`"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["acme"]}`, "Access limited to organization acme"},
		{`"kind":"access","params":{"mode":"allow_only"},"scope":{"models":["m"],"tiers":["vetted"]}`, "Access to m limited to callers with tier vetted"},
		{`"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["acme"]},"except":{"orgs":["globex"]}`, "All callers other than organization acme blocked, except org globex"},
		{`"kind":"stop","params":{"level":"L3"}` + large, "Model sim-large stopped"},
		{`"kind":"stop","params":{"level":"L1"}` + large, "New sessions stopped on sim-large (L1)"},
		{`"kind":"use","params":{"use_case":"medical"}` + large, "Use case medical prohibited on sim-large"},
		{`"kind":"capability","params":{"disable":["tool:send_email"]}` + large, "Tool send_email disabled on sim-large"},
		{`"kind":"capability","params":{"clamp":{"output_tokens":200,"temperature":0.5}}` + large, "Output tokens capped at 200 and temperature at 0.5 on sim-large"},
		{`"kind":"capability","params":{"pin":"v1"}` + large, "Model sim-large pinned to version v1"},
		{`"kind":"capability","params":{"filter":{"direction":"output","patterns":["x"],"action":"redact"}}` + large, "Matches of a pattern redacted in responses on sim-large"},
		{`"kind":"capability","params":{"filter":{"direction":"output","in":["session"],"detector":"reviewer","action":"hold"}}` + large, "Sessions paused on sim-large if detector reviewer flags them"},
		{`"kind":"rate","params":{"metric":"requests","limit":10,"window":"1m","per":"key"},"scope":{"all":true}`, "Rate limit: 10 requests per minute per API key"},
		{`"kind":"rate","params":{"metric":"requests","limit":10,"window":"1m","per":"key"},"scope":{"keys":["k-7"]}`, "Rate limit: 10 requests per minute for API key k-7"},
		{`"kind":"rate","params":{"metric":"requests","limit":10,"window":"1m","per":"key"},"scope":{"keys":["k-7","k-8"]}`, "Rate limit: 10 requests per minute per API key for API keys k-7 and k-8"},
		{block + `"scope":{"orgs":["initech"],"users":["~0123456789abcdef","~1123456789abcdef"]}`, "2 users of initech blocked"},
		{block + `"scope":{"users":["~0123456789abcdef","u-1"]}`, "Users ~0123456789abcdef and u-1 blocked"},
	} {
		var c Correction
		if err := json.Unmarshal([]byte("{"+tc.fields+"}"), &c); err != nil {
			t.Fatal(err)
		}
		if got := c.DescribeEffect(ListSize{Dimension: "users", Entries: 3}).Title; got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}

func TestTitle_HasEveryCondition(t *testing.T) {
	for _, kind := range kinds {
		for first := range AllDims.Each() {
			for second := range (AllDims &^ first).Each() {
				c := Correction{Kind: Kind(kind)}
				*c.Scope.Values(first), *c.Scope.Values(second) = []string{"value-1"}, []string{"value-2"}
				if title := c.Title(); !strings.Contains(title, "value-1") {
					t.Errorf("%q leaves out the %s", title, first.Name())
				}
				if title := c.AnonymousTitle(); first&CallerDims != 0 && strings.Contains(title, "value-1") {
					t.Errorf("the anonymous title %q names %s", title, first.Name())
				}
			}
		}
	}
}

func TestTitle_NamesApplications(t *testing.T) {
	t.Parallel()
	whole, part := Context{App: "nightly-agent", WholeApp: true}, Context{App: "nightly-agent"}
	block := Correction{Kind: Access, Params: Params{Mode: "block"}, Scope: Scope{Keys: []string{"k-2"}}}
	limit := Correction{Kind: Rate, Params: Params{Metric: "spend", Amount: "40", Window: Window(day)}, Scope: block.Scope}
	hold := Correction{Kind: Capability, Params: Params{Filter: NewToolHold([]string{"bash"})}, Scope: block.Scope}
	for want, got := range map[string]string{
		"Application nightly-agent blocked":         block.DescribeInContext(ListSize{}, whole).Title,
		"API key k-2 (nightly-agent) blocked":       block.DescribeInContext(ListSize{}, part).Title,
		"limit nightly-agent to $40 a day":          limit.DescribeInContext(ListSize{}, whole).Imperative,
		"Calls to tool bash held for nightly-agent": hold.DescribeInContext(ListSize{}, whole).Title,
		"1 API key blocked":                         block.AnonymousTitle(),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
