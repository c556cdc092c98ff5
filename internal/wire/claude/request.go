package claude

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/jsonedit"
	"andon/internal/wire/scan"
)

// maxFlags is how many beta flags a request can take to another seller.
const maxFlags = 64

// standardVersions has each seller's name for the same version of the API.
var standardVersions = [...]string{Anthropic: "2023-06-01", Bedrock: "bedrock-2023-05-31", Vertex: "vertex-2023-10-16"}

// plainWord matches the versions, flags and types of events that are safe to write into a header or a line.
var plainWord = regexp.MustCompile(`^[A-Za-z0-9._-]{1,128}$`)

// The reasons for which a request cannot be converted.
var (
	errNotMessages = errors.New("the request does not have a body of the Messages API")
	errOptions     = errors.New("the request has a malformed API version, user profile or beta flag, or more than 64 flags")
)

// Options is what the sellers take in different places. It does not refer to the request's body.
type Options struct {
	Counts  bool     // The request only counts tokens.
	Streams bool     // It asks for a stream.
	Version string   // Empty for the standard version. Any other is passed on as it is, so no seller answers in the wrong one.
	Flags   []string // The beta flags, without repetitions.
	Profile string   // The ID of the end user's profile; empty if it names none.
}

// Request is a request for Claude without the form of any seller. It refers to the body that it was read from.
type Request struct {
	Options

	// NeedsSeller reports whether the request names a guardrail or an inference_geo, which another seller would ignore.
	NeedsSeller bool

	members []member
}

// member is one member of a body, which all sellers spell in the same way.
type member struct {
	name  string
	value []byte
}

// Read reads a request on a route for which FindSeller has returned from.
func Read(from Seller, rt wire.Route, header http.Header, body []byte) (*Request, error) {
	q := &Request{Counts: rt.Op == wire.OpCountTokens}
	if from == Bedrock && q.Counts {
		encoded := jsonedit.ReadText(jsonedit.ReadMember(body, "input", "invokeModel"), "body")
		body, _ = base64.StdEncoding.DecodeString(encoded) // Converse has no such body, which readBody then reports.
	}
	q.readHeaders(from, header)
	if err := q.readBody(from, body); err != nil {
		return nil, err
	}
	if from == Bedrock {
		q.Streams = rt.Stream
	}
	if q.Version == standardVersions[from] {
		q.Version = ""
	}
	isMalformed := func(word string) bool { return word != "" && !plainWord.MatchString(word) }
	if len(q.Flags) > maxFlags || slices.ContainsFunc(q.Flags, isMalformed) || isMalformed(q.Version) || isMalformed(q.Profile) {
		return nil, errOptions
	}
	return q, nil
}

func (q *Request) readHeaders(from Seller, header http.Header) {
	if from == Anthropic {
		q.Version = strings.Clone(header.Get(versionHeader))
	}
	q.Profile = strings.Clone(header.Get(profileHeader))
	for _, list := range header[flagsHeader] {
		q.addFlags(list)
	}
	for name := range header {
		q.NeedsSeller = q.NeedsSeller || strings.HasPrefix(name, "X-Amzn-Bedrock-Guardrail")
	}
}

func (q *Request) readBody(from Seller, body []byte) error {
	s := scan.New(body)
	defer s.Free()
	s.Loose()
	if s.Kind() != '{' {
		return errNotMessages
	}
	s.Members(func(rawName []byte) {
		switch name := string(rawName); {
		case name == "model":
			s.Skip()
		case name == "stream":
			q.Streams = s.Flag() && !q.Counts
		case name == "anthropic_version" && from != Anthropic:
			q.Version = strings.Clone(s.Word())
		case name == "anthropic_beta" && from != Anthropic:
			s.Elements(func() { q.addFlags(s.Word()) })
		case name == "user_profile_id":
			q.Profile = cmp.Or(strings.Clone(s.Word()), q.Profile)
		default:
			value := s.Bytes(s.Skip())
			namesGeo := name == "inference_geo" && string(value) != "null"
			q.NeedsSeller = q.NeedsSeller || namesGeo || strings.HasPrefix(name, "amazon-bedrock-")
			q.members = append(q.members, member{name, value})
		}
	})
	if s.End() != nil {
		return errNotMessages
	}
	return nil
}

// addFlags adds the flags in a list that is separated by commas. It stops after one more than the limit.
func (q *Request) addFlags(list string) {
	for flag := range strings.SplitSeq(list, ",") {
		flag = strings.TrimSpace(flag)
		if flag != "" && len(q.Flags) <= maxFlags && !slices.Contains(q.Flags, flag) {
			q.Flags = append(q.Flags, strings.Clone(flag))
		}
	}
}

// AddHeaders calls add with each header in which a seller takes one of the options.
func (o *Options) AddHeaders(to Seller, add func(name, value string)) {
	if to == Anthropic {
		add(versionHeader, o.spellVersion(to))
	}
	if to != Bedrock && len(o.Flags) > 0 {
		add(flagsHeader, strings.Join(o.Flags, ","))
	}
	if to != Bedrock && o.Profile != "" {
		add(profileHeader, o.Profile)
	}
}

func (o *Options) spellVersion(to Seller) string { return cmp.Or(o.Version, standardVersions[to]) }

// WriteBody returns the body of the request for a target.
func (q *Request) WriteBody(t Target) []byte {
	members := q.listSellersMembers(t)
	for _, m := range q.members {
		if q.isTakenBy(t.Seller, m.name) {
			members = append(members, member{m.name, q.removeCacheScopes(t.Seller, m)})
		}
	}
	body := joinMembers(members)
	if t.Seller != Bedrock || !q.Counts {
		return body
	}
	const before, after = `{"input":{"invokeModel":{"body":"`, `"}}}`
	wrapped := make([]byte, 0, len(before)+base64.StdEncoding.EncodedLen(len(body))+len(after))
	wrapped = append(wrapped, before...)
	wrapped = base64.StdEncoding.AppendEncode(wrapped, body)
	return append(wrapped, after...)
}

// listSellersMembers returns the members in which a target takes the model and the options.
func (q *Request) listSellersMembers(t Target) (members []member) {
	if t.Seller == Anthropic || t.Seller == Vertex && q.Counts {
		members = append(members, member{"model", wire.AppendString(nil, t.Model)})
	}
	if t.Seller != Anthropic {
		members = append(members, member{"anthropic_version", wire.AppendString(nil, q.spellVersion(t.Seller))})
	}
	if t.Seller != Bedrock && q.Streams {
		members = append(members, member{"stream", []byte("true")})
	}
	if t.Seller == Bedrock && len(q.Flags) > 0 {
		members = append(members, member{"anthropic_beta", []byte(`["` + strings.Join(q.Flags, `","`) + `"]`)})
	}
	if t.Seller == Bedrock && q.Profile != "" && !q.Counts {
		members = append(members, member{"user_profile_id", wire.AppendString(nil, q.Profile)})
	}
	if t.Seller == Bedrock && q.Counts && q.findMember("max_tokens") == nil {
		// Bedrock counts only a request that it could run, which needs a limit above the budget for reasoning.
		budget, _ := strconv.ParseInt(string(jsonedit.ReadMember(q.findMember("thinking"), "budget_tokens")), 10, 32)
		members = append(members, member{"max_tokens", strconv.AppendInt(nil, budget+1, 10)})
	}
	return members
}

// isTakenBy reports whether a member goes to a seller. The members that are left out change neither the response nor
// the count, and no correction sets them.
func (q *Request) isTakenBy(to Seller, name string) bool {
	switch name {
	case "service_tier", "inference_geo": // Only Anthropic has priority capacity. An inference_geo that gets here is null.
		return to == Anthropic
	case "diagnostics": // It only asks why the cache was missed.
		return to == Anthropic && q.hasFlag(cacheDiagnosisFlag)
	case "max_tokens", "temperature", "top_p", "top_k", "stop_sequences", "metadata":
		return !q.Counts || to == Bedrock
	}
	return true
}

// The beginnings of the beta flags whose fields affect only caching or reporting.
const (
	cacheScopeFlag     = "prompt-caching-scope-"
	cacheDiagnosisFlag = "cache-diagnosis-"
)

func (q *Request) hasFlag(prefix string) bool {
	return slices.ContainsFunc(q.Flags, func(flag string) bool { return strings.HasPrefix(flag, prefix) })
}

// removeCacheScopes returns a member's value without cache_control.scope, unless the seller takes that field.
func (q *Request) removeCacheScopes(to Seller, m member) []byte {
	if to == Anthropic && q.hasFlag(cacheScopeFlag) || !bytes.Contains(m.value, []byte(`"scope"`)) {
		return m.value
	}
	fromControl := func(control []byte) []byte { return jsonedit.RemoveMember(control, "scope") }
	fromBlock := func(block []byte) []byte { return jsonedit.EditMember(block, "cache_control", fromControl) }
	fromBlocks := func(blocks []byte) []byte { return jsonedit.EditElements(blocks, fromBlock) }
	switch m.name {
	case "cache_control":
		return fromControl(m.value)
	case "system", "tools":
		return fromBlocks(m.value)
	case "messages":
		return jsonedit.EditElements(m.value, func(message []byte) []byte { return jsonedit.EditMember(message, "content", fromBlocks) })
	}
	return m.value
}

func (q *Request) findMember(name string) []byte {
	for _, m := range q.members {
		if m.name == name {
			return m.value
		}
	}
	return nil
}

// joinMembers writes an object with one allocation, because a body can have megabytes.
func joinMembers(members []member) []byte {
	size := len("{}")
	for _, m := range members {
		size += len(m.name) + len(m.value) + len(`"":,`)
	}
	object := append(make([]byte, 0, size), '{')
	for i, m := range members {
		if i > 0 {
			object = append(object, ',')
		}
		object = append(wire.AppendString(object, m.name), ':')
		object = append(object, m.value...)
	}
	return append(object, '}')
}
