package upstream

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/gemini"
	"andon/internal/wire/openai"
	"andon/internal/wire/route"
	"andon/internal/wire/wires"
)

// Account is what the operator has chosen within a provider's account. If the gateway sends its own credentials, then
// callers choose nothing there, because they could bill another project or move data to another region. The zero
// value removes nothing.
type Account struct {
	IsShared     bool     // callers do not use credentials of their own
	Project      string   // the project or workspace; empty for the provider's default
	InferenceGeo string   // where Anthropic runs requests; empty for the workspace's default
	Headers      []Field  // further selectors that each request gets
	Pass         []string // patterns of the selectors that callers may send all the same
}

// The headers in which each API takes a project or a workspace.
const (
	openAIProject    = "Openai-Project"
	anthropicProject = "Anthropic-Workspace-Id"
	googleProject    = "X-Goog-User-Project"
	bedrockProject   = "X-Amzn-Bedrock-Projectidentifier"
)

// projectSelectors are all names that Account.Project replaces.
var projectSelectors = []string{openAIProject, anthropicProject, googleProject, bedrockProject, "projectIdentifier", "$userProject", "userProject"}

// Withholds reports whether a caller's header, query parameter or field is a selector that the provider must not get.
func (a *Account) Withholds(name string) bool {
	if wire.FindSelector(name) == wire.SelectsNothing {
		return false
	}
	return a.sets(name) || a.IsShared && !wire.IsCustomHeader(name) && !matchAny(a.Pass, name)
}

// sets reports whether the operator has given a selector a value.
func (a *Account) sets(name string) bool {
	return a.Project != "" && matchAny(projectSelectors, name) ||
		slices.ContainsFunc(a.Headers, func(f Field) bool { return matchAny([]string{f.Name}, name) })
}

// AddHeaders adds the operator's selectors to a request on a route of the API w.
func (a *Account) AddHeaders(req *Outbound, w wire.Wire, rt *wire.Route) {
	req.Header = append(req.Header, a.Headers...)
	switch {
	case a.Project == "":
	case w == openai.Wire:
		req.AddHeader(openAIProject, a.Project)
	case w == anthropic.Wire:
		req.AddHeader(anthropicProject, a.Project)
	case w == gemini.Wire:
		req.AddHeader(googleProject, a.Project)
	case rt.API == bedrock.Invoke: // Converse has it in the body.
		req.AddHeader(bedrockProject, a.Project)
	}
}

// CleanQuery returns a raw query without the selectors that the provider must not get. On a route that manages the
// account, such a parameter only filters a list, so it stays.
func (a *Account) CleanQuery(rt *wire.Route, rawQuery string) string {
	isClean := func(query string) bool {
		return route.Params(query, func(name, _ string) bool { return !a.Withholds(name) })
	}
	if rt.Op == wire.OpAccount || !a.IsShared && a.Project == "" || isClean(rawQuery) {
		return rawQuery
	}
	pairs := slices.DeleteFunc(strings.Split(rawQuery, "&"), func(pair string) bool { return !isClean(pair) })
	return strings.Join(pairs, "&")
}

// AddQuotaProject names the project that Google bills for a request, unless the operator has chosen one.
func (o *Outbound) AddQuotaProject(project string) {
	isChosen := slices.ContainsFunc(o.Header, func(f Field) bool { return strings.EqualFold(f.Name, googleProject) })
	if project != "" && !isChosen {
		o.AddHeader(googleProject, project)
	}
}

// listProjectHeaders returns the headers that the setting project sets at an upstream of a wire. Vertex AI has none,
// because its project is in the path.
func listProjectHeaders(wireName string) []string {
	switch wireName {
	case openai.Wire.Name():
		return []string{openAIProject}
	case anthropic.Wire.Name():
		return []string{anthropicProject}
	case gemini.Wire.Name():
		return []string{googleProject}
	case wires.Bedrock:
		return []string{bedrockProject}
	case "all":
		return []string{openAIProject, anthropicProject, googleProject, bedrockProject}
	}
	return nil
}

// CheckAccountHeader returns an error unless a header can be in the setting account_headers of an upstream of a wire.
func CheckAccountHeader(wireName, name, value string) error {
	switch {
	case !httpguts.ValidHeaderFieldName(name) || wire.FindSelector(name) == wire.SelectsNothing || IsNeverForwarded(http.CanonicalHeaderKey(name)):
		return errors.New("must be a header that selects an account or a region, such as openai-organization")
	case matchAny(listProjectHeaders(wireName), name):
		return errors.New("the setting project sets this header. Use that setting instead")
	case value == "" || len(value) > 2048 || !httpguts.ValidHeaderFieldValue(value):
		return errors.New("must be one line of 1 to 2,048 characters")
	}
	return nil
}
