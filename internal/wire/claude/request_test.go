package claude

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"andon/internal/wire"
)

var targets = []Target{
	{Seller: Anthropic, Model: "claude-x-20260101"},
	{Seller: Bedrock, Model: "eu.anthropic.claude-x-20260101-v1:0"},
	{Seller: Vertex, Model: "claude-x@20260101", Project: "acme-prod", Location: "europe-west4"},
}

// sent is a request as a seller gets it.
type sent struct {
	Address
	header http.Header
	body   []byte
}

func write(q *Request, t Target) sent {
	s := sent{Address: q.FindAddress(t), header: http.Header{}, body: q.WriteBody(t)}
	q.AddHeaders(t.Seller, s.header.Add)
	return s
}

// convert reads a request by its path, as a gateway does, and writes it for another target.
func convert(t rapid.TB, s sent, to Target) sent {
	rt, isKnown := s.Wire.Match("POST", s.Path, "", nil)
	from, isClaude := FindSeller(s.Wire, rt)
	if !isKnown || !isClaude {
		t.Fatalf("%s is not a route of Claude", s.Path)
	}
	var envelope wire.Envelope
	if err := s.Wire.Read(rt, s.body, &envelope); err != nil {
		t.Fatalf("the seller's own reader rejects %s: %v", s.body, err)
	}
	q, err := Read(from, rt, s.header, s.body)
	if err != nil {
		t.Fatalf("cannot read %s: %v", s.body, err)
	}
	return write(q, to)
}

func readAtAnthropic(t testing.TB, path, body string, header http.Header) *Request {
	t.Helper()
	q, err := Read(Anthropic, matchAddress(NewTestRequest("", false).FindAddress(targets[0]).Wire, path).Route, header, []byte(body))
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func quote(text string) string {
	quoted, _ := json.Marshal(text)
	return string(quoted)
}

// drawRequest writes a request as the seller's official client would, without using this package's writer.
func drawRequest(t *rapid.T, at Target) sent {
	counts := rapid.Bool().Draw(t, "counts")
	streams := !counts && rapid.Bool().Draw(t, "streams")
	flags := rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z]{1,8}-2026-0[1-9]-01`), 0, 5, rapid.ID).Draw(t, "flags")
	version := rapid.SampledFrom([]string{standardVersions[at.Seller], "2026-10-21", "2031-01-01"}).Draw(t, "version")
	text := quote(rapid.String().Draw(t, "text"))
	members := []string{`"messages": [{"role":"user","content":` + text + `},` +
		`{"role":"assistant","content":[{"type":"thinking","thinking":` + text + `,"signature":"Eq\u0041/+=="}]}]`}
	optional := []string{`"system":` + text, `"tools":[{"name":"look_up","input_schema":{"model":1e400,"stream":0.10}}]`,
		`"thinking":{"type":"enabled","budget_tokens":2048}`, `"future_field":{"a":[null]}`}
	if !counts {
		members = append(members, `"max_tokens":4096`)
		optional = append(optional, `"temperature":0.70`, `"metadata":{"user_id":"u-1"}`, `"stop_sequences":["\n"]`)
	}
	members = append(members, rapid.SliceOfDistinct(rapid.SampledFrom(optional), rapid.ID).Draw(t, "members")...)
	options := Options{Counts: counts, Streams: streams}
	s := sent{Address: options.FindAddress(at), header: http.Header{}}
	if at.Seller == Anthropic {
		s.header.Set("anthropic-version", version)
	} else {
		members = append(members, `"anthropic_version":`+quote(version))
	}
	if at.Seller == Anthropic || at.Seller == Vertex && counts {
		members = append(members, `"model":`+quote(at.Model))
	}
	if at.Seller != Bedrock && streams {
		members = append(members, `"stream":true`)
	}
	if at.Seller != Bedrock && len(flags) > 0 {
		s.header.Set("anthropic-beta", strings.Join(flags, ","))
	} else if len(flags) > 0 {
		members = append(members, `"anthropic_beta":["`+strings.Join(flags, `","`)+`"]`)
	}
	if at.Seller == Bedrock && counts { // Its limit says nothing, so only the smallest valid one can come back.
		limit := 1
		if slices.Contains(members, optional[2]) {
			limit = 2049
		}
		members = append(members, fmt.Sprintf(`"max_tokens":%d`, limit))
	}
	s.body = []byte("{" + strings.Join(rapid.Permutation(members).Draw(t, "order"), ",\n") + "}")
	if at.Seller == Bedrock && counts {
		s.body = []byte(`{"input":{"invokeModel":{"body":"` + base64.StdEncoding.EncodeToString(s.body) + `"}}}`)
	}
	return s
}

// listMembers returns the bytes of each member of a request, inside Bedrock's wrapper if there is one.
func listMembers(t rapid.TB, body []byte) map[string]string {
	var wrapper struct {
		Input struct{ InvokeModel struct{ Body []byte } }
	}
	if json.Unmarshal(body, &wrapper) == nil && wrapper.Input.InvokeModel.Body != nil {
		body = wrapper.Input.InvokeModel.Body
	}
	var raw map[string]json.RawMessage
	if err := json.Unmarshal(body, &raw); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	members := map[string]string{}
	for name, value := range raw {
		members[name] = string(value)
	}
	return members
}

func TestRequest_ThereAndBackChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		home := rapid.SampledFrom(targets).Draw(t, "home")
		original := drawRequest(t, home)
		moved := original
		for _, stop := range rapid.SliceOfN(rapid.SampledFrom(targets), 1, 3).Draw(t, "stops") {
			moved = convert(t, moved, stop)
		}
		back := convert(t, moved, home)
		if back.Path != original.Path || !reflect.DeepEqual(back.header, original.header) ||
			!reflect.DeepEqual(listMembers(t, back.body), listMembers(t, original.body)) {
			t.Fatalf("%s %v %s\ncame back as\n%s %v %s", original.Path, original.header, original.body, back.Path, back.header, back.body)
		}
	})
}

func TestRequest_HasEachSellersForm(t *testing.T) {
	header := http.Header{"Anthropic-Version": {"2023-06-01"}, "Anthropic-Beta": {"a-1, b-2", "a-1"}, "Anthropic-User-Profile-Id": {"p_1"}}
	stream := readAtAnthropic(t, "/v1/messages", `{"model":"m","stream":true,"service_tier":"auto","inference_geo":null,"max_tokens":5}`, header)
	count := readAtAnthropic(t, "/v1/messages/count_tokens", `{"model":"m","thinking":{"budget_tokens":1024}}`, nil)
	for _, test := range []struct {
		request *Request
		to      Target
		want    string
	}{
		{stream, targets[1], `/model/eu.anthropic.claude-x-20260101-v1%3A0/invoke-with-response-stream map[] ` +
			`map[anthropic_beta:["a-1","b-2"] anthropic_version:"bedrock-2023-05-31" max_tokens:5 user_profile_id:"p_1"]`},
		{stream, targets[2], `/v1/projects/acme-prod/locations/europe-west4/publishers/anthropic/models/claude-x@20260101:streamRawPredict ` +
			`map[Anthropic-Beta:[a-1,b-2] Anthropic-User-Profile-Id:[p_1]] map[anthropic_version:"vertex-2023-10-16" max_tokens:5 stream:true]`},
		{count, targets[1], `/model/anthropic.claude-x-20260101-v1%3A0/count-tokens map[] ` +
			`map[anthropic_version:"bedrock-2023-05-31" max_tokens:1025 thinking:{"budget_tokens":1024}]`},
		{count, targets[2], `/v1/projects/acme-prod/locations/europe-west4/publishers/anthropic/models/count-tokens:rawPredict map[] ` +
			`map[anthropic_version:"vertex-2023-10-16" model:"claude-x@20260101" thinking:{"budget_tokens":1024}]`},
	} {
		s := write(test.request, test.to)
		if got := fmt.Sprint(s.Path, " ", s.header, " ", listMembers(t, s.body)); got != test.want {
			t.Errorf("got  %s\nwant %s", got, test.want)
		}
	}
}

func TestRead_NamesWhatOnlyItsSellerHonors(t *testing.T) {
	for _, test := range []struct {
		header http.Header
		body   string
		want   bool
	}{
		{nil, `{"inference_geo":"us"}`, true},
		{nil, `{"inference_ge\u006f":"us"}`, true},
		{nil, `{"amazon-bedrock-guardrailConfig":{}}`, true},
		{http.Header{"X-Amzn-Bedrock-Guardrailidentifier": {"g"}}, `{}`, true},
		{http.Header{"X-Amzn-Bedrock-Trace": {"ENABLED"}}, `{"inference_geo":null,"system":"inference_geo"}`, false},
	} {
		if q := readAtAnthropic(t, "/v1/messages", test.body, test.header); q.NeedsSeller != test.want {
			t.Errorf("%v %s: NeedsSeller is %v", test.header, test.body, q.NeedsSeller)
		}
	}
}

func TestRead_RefusesWhatCannotBeWrittenSafely(t *testing.T) {
	listFlags := func(n int) string {
		var flags []string
		for i := range n {
			flags = append(flags, fmt.Sprintf(`"f%d"`, i))
		}
		return `{"anthropic_beta":[` + strings.Join(flags, ",") + `]}`
	}
	invoke := new(Options).FindAddress(targets[1]).Route
	for body, isValid := range map[string]bool{
		listFlags(maxFlags): true, listFlags(maxFlags + 1): false, `[]`: false, `{"a":`: false,
		`{"anthropic_beta":["a\r\nX-Api-Key: k"]}`: false, `{"anthropic_version":"a b"}`: false, `{"user_profile_id":"\n"}`: false,
	} {
		if _, err := Read(Bedrock, invoke, nil, []byte(body)); (err == nil) != isValid {
			t.Errorf("%.60s: %v", body, err)
		}
	}
	count := (&Options{Counts: true}).FindAddress(targets[1]).Route
	if _, err := Read(Bedrock, count, nil, []byte(`{"input":{"converse":{"messages":[]}}}`)); err == nil {
		t.Error("a count in the format of Converse was read")
	}
}

func FuzzRead(f *testing.F) {
	f.Add(`{"anthropic_beta":["a"],"anthropic_version":"v","messages":[],"stream":true}`, "b,c")
	f.Fuzz(func(t *testing.T, body, flags string) {
		q, err := Read(Vertex, messagesRoute, http.Header{flagsHeader: {flags}}, []byte(body))
		if err != nil {
			return
		}
		for _, to := range targets {
			s := write(q, to)
			if !json.Valid(s.body) || strings.ContainsAny(fmt.Sprint(s.header), "\r\n") {
				t.Errorf("%q became %v %q", body, s.header, s.body)
			}
		}
	})
}

func TestWriteBody_CacheScopesGoWithTheirFlag(t *testing.T) {
	t.Parallel()
	const (
		block = `{"type":"text","text":"a","cache_control":{"type":"ephemeral","scope":"global"}}`
		input = `{"type":"tool_use","input":{"cache_control":{"scope":"mine"}}}`
		body  = `{"system":[` + block + `],"messages":[{"role":"user","content":"scope"},{"role":"user","content":[` + block + `,` + input + `]}]}`
	)
	q, err := Read(Anthropic, wire.Route{Op: wire.OpGenerate}, http.Header{flagsHeader: {"prompt-caching-scope-2026-01-05"}}, []byte(body))
	if err != nil {
		t.Fatal(err)
	}
	for seller, want := range map[Seller]int{Anthropic: 2, Bedrock: 0, Vertex: 0} {
		got := string(q.WriteBody(Target{Seller: seller, Model: "m"}))
		if strings.Count(got, "global") != want || strings.Count(got, "ephemeral") != 2 || !strings.Contains(got, input) || !strings.Contains(got, `"content":"scope"`) {
			t.Errorf("seller %d gets %s", seller, got)
		}
	}
}
