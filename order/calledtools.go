package order

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/words"
)

// Limits of what is recorded about tools.
const (
	MaxCalledTools   = 32  // calls in the record of one request
	MaxToolNameBytes = 128 // longer names are truncated
	MaxSessionTools  = 64  // different tools in the totals of one session
	MaxAskedSessions = 4096
)

// CalledTool is one tool call in a response, without its arguments.
type CalledTool struct {
	Name      string   `json:"name"`
	Server    string   `json:"server,omitempty"`   // the MCP server that the call went to, if the response names it apart from the tool
	Matched   []string `json:"matched"`            // the sets of built-in patterns that its arguments matched
	Rules     []string `json:"rules,omitempty"`    // the names of the built-in rules that they matched
	Unchecked bool     `json:"unchecked,omitzero"` // the gateway was too busy to check the arguments, or they were too large or too complex
	Result    string   `json:"result,omitempty"`   // refused, held or allowed; missing if Andon did not intervene
}

// What Andon did about a tool call.
const (
	CallRefused = "refused" // without asking an operator
	CallHeld    = "held"    // and no operator allowed it before its request ended
	CallAllowed = "allowed" // by an operator, after a filter had held it
)

func describeResult(result string) string {
	switch result {
	case CallAllowed:
		return "allowed by an operator"
	case CallHeld:
		return "held and not allowed"
	}
	return result
}

// Describe returns the name with the result of the check, such as "bash (called DROP TABLE, refused)". The records of
// early releases have only the set, as in "bash (matched sql)".
func (t CalledTool) Describe() string {
	var notes []string
	switch {
	case len(t.Rules) > 0:
		notes = append(notes, words.Called(words.And(t.Rules)))
	case len(t.Matched) > 0:
		notes = append(notes, "matched "+strings.Join(t.Matched, ", "))
	case t.Unchecked:
		notes = append(notes, "not checked")
	}
	if t.Result != "" {
		notes = append(notes, describeResult(t.Result))
	}
	name := words.Join(" at ", t.Name, t.Server)
	if len(notes) == 0 {
		return name
	}
	return name + " (" + strings.Join(notes, ", ") + ")"
}

// DescribeCheck says which hook has asked about what, such as "codex, tool call Bash". It returns "" for a request
// that is no check.
func (r *RecordedRequest) DescribeCheck() string {
	return describeCheck(r.Hook, r.Tools, r.Code != "")
}

// DescribeCheck is like [RecordedRequest.DescribeCheck].
func (d *Decision) DescribeCheck() string {
	return describeCheck(d.Hook, d.Tools, len(d.Corrections) == 0 && d.Detail != "")
}

// describeCheck does not call a failed check a prompt, because the gateway may have been unable to read it.
func describeCheck(hook string, tools []CalledTool, hasFailed bool) string {
	switch {
	case hook == "" || hasFailed && len(tools) == 0:
		return hook
	case len(tools) == 0:
		return hook + ", prompt"
	case len(tools) == 1:
		return hook + ", tool call " + tools[0].Name
	}
	return hook + ", " + strconv.Itoa(len(tools)) + " tool calls"
}

// ToolTotal counts the calls to one tool in an agent session.
type ToolTotal struct {
	Name      string   `json:"name"`
	Calls     int64    `json:"calls"`
	Matched   int64    `json:"matched"`            // calls whose arguments matched built-in patterns
	Patterns  []string `json:"patterns,omitempty"` // the sets that they matched
	Rules     []string `json:"rules,omitempty"`    // the names of the rules that they matched
	Unchecked int64    `json:"unchecked,omitzero"` // calls whose arguments were not checked
}

// SessionsAsk limits a RequestsAsk to agent sessions, and asks for their totals. The answer then lists only
// requests whose responses called tools.
type SessionsAsk struct {
	IDs         []string `json:"ids"`                   // at most MaxAskedSessions
	OnlyMatched bool     `json:"only_matched,omitzero"` // list only the requests with a call that matched built-in patterns
	Fold        bool     `json:"fold,omitzero"`         // list only the newest of a run of requests with the same calls
}

// SessionTotals is a gateway's answer to SessionsAsk.
type SessionTotals struct {
	Sessions []SessionTotal `json:"sessions"`
}

// SessionTotal adds up the recorded requests of one agent session.
type SessionTotal struct {
	Org   string    `json:"org,omitempty"`
	ID    string    `json:"id"`
	Key   string    `json:"key,omitempty"`   // of its last request
	App   string    `json:"app,omitempty"`   // of its last request
	Model string    `json:"model,omitempty"` // of its last request
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`

	Steps      int64       `json:"steps"`               // requests that a model worked on
	Spend      float64     `json:"spend"`               // US dollars
	Unpriced   int64       `json:"unpriced,omitzero"`   // steps whose cost is unknown
	Incomplete int64       `json:"incomplete,omitzero"` // steps with tool calls that Tools lacks
	Tools      []ToolTotal `json:"tools,omitempty"`

	Tokens int64       `json:"tokens,omitzero"` // input and output tokens of its steps
	Checks int64       `json:"checks,omitzero"` // prompts and tool calls that its hooks asked about
	Rules  []RuleTotal `json:"rules,omitempty"`
}

// AddCall counts one tool call. It reports false if the session has too many different tools for it.
func (s *SessionTotal) AddCall(call CalledTool) bool {
	s.countRules(call)
	one := ToolTotal{Name: call.Name, Calls: 1, Patterns: call.Matched, Rules: call.Rules}
	if len(call.Matched) > 0 {
		one.Matched = 1
	}
	if call.Unchecked {
		one.Unchecked = 1
	}
	return s.addTool(one)
}

// addTool keeps a quarter of the places for tools with matches, so that harmless tools cannot hide them.
func (s *SessionTotal) addTool(more ToolTotal) bool {
	at := slices.IndexFunc(s.Tools, func(t ToolTotal) bool { return t.Name == more.Name })
	if at < 0 {
		at = len(s.Tools)
		if at >= MaxSessionTools || at >= MaxSessionTools*3/4 && more.Matched == 0 {
			return false
		}
		s.Tools = append(s.Tools, ToolTotal{Name: more.Name})
	}
	total := &s.Tools[at]
	total.Calls += more.Calls
	total.Matched += more.Matched
	total.Unchecked += more.Unchecked
	total.Patterns = mergeNames(total.Patterns, more.Patterns)
	total.Rules = mergeNames(total.Rules, more.Rules)
	return true
}

// Merge adds the totals of another gateway, or of a session that this one has started.
func (s *SessionTotal) Merge(other *SessionTotal) {
	if other.Last.After(s.Last) {
		s.Key = other.Key
		s.App = other.App
		s.Model = other.Model
		s.Last = other.Last
	}
	if s.First.IsZero() || !other.First.IsZero() && other.First.Before(s.First) {
		s.First = other.First
	}
	s.Steps += other.Steps
	s.Spend += other.Spend
	s.Unpriced += other.Unpriced
	s.Incomplete += other.Incomplete
	s.Tokens += other.Tokens
	s.Checks += other.Checks
	for _, rule := range other.Rules {
		s.addRule(rule)
	}
	slices.SortFunc(s.Rules, func(a, b RuleTotal) int {
		return cmp.Or(cmp.Compare(b.CountPassed(), a.CountPassed()), strings.Compare(a.Name, b.Name))
	})
	for _, tool := range other.Tools {
		if !s.addTool(tool) {
			s.Incomplete++
		}
	}
	slices.SortFunc(s.Tools, func(a, b ToolTotal) int {
		return cmp.Or(cmp.Compare(b.Matched, a.Matched), cmp.Compare(b.Calls, a.Calls), strings.Compare(a.Name, b.Name))
	})
}

// UncheckedCalls counts the tool calls of the last hour whose arguments a gateway has not fully checked for its record.
type UncheckedCalls struct {
	Count   int64  `json:"count"`
	Request string `json:"request,omitempty"` // the ID of the latest request with such a call
}
