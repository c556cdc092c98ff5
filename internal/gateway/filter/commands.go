package filter

import (
	"crypto/sha256"
	"slices"
	"strconv"
	"strings"

	"andon/internal/domain/execution/ready"
	"andon/internal/lib/detect"
	"andon/internal/wire/toolcall"
)

// maxRemembered is for how many tool calls of one response Commands keeps the findings.
const maxRemembered = 32

// builtinRules is how a filter with params.ready checks tool calls.
type builtinRules struct {
	sets      []string
	arguments []string    // as ready.Classify takes them
	own       *detect.Set // the filter's other patterns; nil if it has none
}

// Commands classifies the tool calls of one response, each only once however many filters ask. Its zero value is
// ready to use. It is not safe for concurrent use.
type Commands struct {
	Folders toolcall.Folders // where the agent would run the calls

	results map[[sha256.Size]byte]ready.Result
}

// With returns a guard that uses the commands of one response.
func (g *Guard) With(commands *Commands) *Guard {
	if g == nil || !g.hasBuiltinRules {
		return g
	}
	own := *g
	own.commands = commands
	return &own
}

// classify returns the rules that a call matches. c may be nil.
func (c *Commands) classify(call *toolcall.Call, arguments []string) ready.Result {
	if c == nil {
		return ready.Check(call, arguments, ready.Thorough)
	}
	call.Folders = c.Folders
	key := identifyQuestion(call, arguments)
	result, isKnown := c.results[key]
	if isKnown {
		return result
	}
	if c.results == nil || len(c.results) == maxRemembered { // A realtime session goes on calling tools.
		c.results = map[[sha256.Size]byte]ready.Result{}
	}
	result = ready.Check(call, arguments, ready.Thorough)
	c.results[key] = result
	return result
}

func identifyQuestion(call *toolcall.Call, arguments []string) (key [sha256.Size]byte) {
	hash := sha256.New()
	hash.Write(strconv.AppendQuote(nil, call.Name))
	hash.Write(strconv.AppendQuote(nil, call.Folders.Working))
	hash.Write(strconv.AppendQuote(nil, call.Folders.Start))
	hash.Write(strconv.AppendQuote(nil, strings.Join(arguments, "\x00")))
	hash.Write(call.Arguments)
	hash.Sum(key[:0])
	return key
}

// find returns what a call matches in the filter's sets, and whether the check has stopped at its limit on work.
func (b *builtinRules) find(call *toolcall.Call, commands *Commands) (found []ready.Finding, isPartial bool) {
	result := commands.classify(call, b.arguments)
	for _, finding := range result.Findings {
		if slices.Contains(b.sets, finding.Rule.Set) {
			found = append(found, finding)
		}
	}
	return found, result.IsPartial
}

// ListRules returns the names of the built-in rules that have matched.
func (h *Hit) ListRules() (names []string) {
	for _, finding := range h.Findings {
		names = append(names, finding.Rule.Name)
	}
	return names
}
